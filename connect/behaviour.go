// SPDX-License-Identifier: Apache-2.0

package connect

import "strconv"

// BehaviourProperty names the release whose defaults a connector has, such as "0.4". A worker records it when it creates a
// connector, and passes it on to the connector's tasks, converters, transforms and predicates.
const BehaviourProperty = "gregor.behaviour"

// Behaviour is a version of the defaults. Later ones are greater, so a better default applies if c.Behaviour() >= its version.
type Behaviour int

// The versions of behaviour.
const (
	// Unversioned connectors were stored before 0.4, or come from a file that names no version.
	Unversioned Behaviour = 0
	Behaviour02 Behaviour = 2
	Behaviour03 Behaviour = 3
	Behaviour04 Behaviour = 4
)

// LatestBehaviour returns the version that new connectors get.
func LatestBehaviour() Behaviour { return Behaviour04 }

// String returns the value of [BehaviourProperty], which is empty for Unversioned.
func (b Behaviour) String() string {
	if b == Unversioned {
		return ""
	}
	return "0." + strconv.Itoa(int(b))
}

// Behaviour returns the connector's version of behaviour.
func (c Config) Behaviour() Behaviour {
	for b := Behaviour02; b <= LatestBehaviour(); b++ {
		if c.String(BehaviourProperty) == b.String() {
			return b
		}
	}
	return Unversioned
}

// WithBehaviour returns a copy with that version, or without any if b is Unversioned.
func (c Config) WithBehaviour(b Behaviour) Config {
	changed := c.With(BehaviourProperty, b.String())
	if b == Unversioned {
		delete(changed, BehaviourProperty)
	}
	return changed
}

// KeepNull returns the [Plugin.ChainDefaults] with which no built-in converter or transform replaces null with a field's default.
func KeepNull() Config {
	return Config{"replace.null.with.default": "false", "ignore.default.for.nullables": "true"}
}
