// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/release"
)

// BehaviourProperty names the release whose defaults a connector has: any release from "0.3" up to
// the running one. Users need not set it. A worker gives a new connector the newest version, records
// it, and passes it on to the connector's tasks, converters, transforms and predicates.
const BehaviourProperty = "gregor.behaviour"

// Behaviour is a version of the connectors' defaults. The value N stands for the defaults that
// release 0.N introduced. A newer default applies to a connector if [Config.Behaviour] is at least
// the version of that default.
type Behaviour int

// Unversioned is the [Behaviour] of a connector that has offsets but no recorded version. The
// built-in plugins give it the defaults of 0.3.
const Unversioned Behaviour = 0

// behaviours has all versions in ascending order. A release that changes no default adds none.
var behaviours = []Behaviour{release.Behaviour02, release.Behaviour03, release.Behaviour04, release.Behaviour012}

// LatestBehaviour returns the newest version of the defaults, which new connectors get.
func LatestBehaviour() Behaviour { return behaviours[len(behaviours)-1] }

// String returns the value of [BehaviourProperty], which is empty for Unversioned.
func (b Behaviour) String() string {
	if b == Unversioned {
		return ""
	}
	return "0." + strconv.Itoa(int(b))
}

// Behaviour returns the version of the defaults of the release that [BehaviourProperty] names. For
// example, "0.6" gives 4. A value that names no known release gives Unversioned.
func (c Config) Behaviour() Behaviour {
	value := c.String(BehaviourProperty)
	minor, err := strconv.Atoi(strings.TrimPrefix(value, "0."))
	if err != nil || value != Behaviour(minor).String() || minor > release.Minor() {
		return Unversioned
	}

	for _, b := range slices.Backward(behaviours) {
		if b <= Behaviour(minor) {
			return b
		}
	}
	return Unversioned
}

// WithBehaviour returns a copy of the configuration with [BehaviourProperty] set to b. If b is
// [Unversioned], the copy lacks that property.
func (c Config) WithBehaviour(b Behaviour) Config {
	changed := c.With(BehaviourProperty, b.String())
	if b == Unversioned {
		delete(changed, BehaviourProperty)
	}
	return changed
}

// KeepNull returns the [Plugin.ChainDefaults] with which the built-in converters and transforms keep null in keys, as they do
// in values. Otherwise a null in a key becomes the field's default.
func KeepNull() Config {
	return Config{"replace.null.with.default": "false", "ignore.default.for.nullables": "true"}
}
