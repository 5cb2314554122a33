// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"gregor/connect"
	"gregor/internal/base/release"
)

// Releases returns the values that gregor.behaviour can have, up to the running release. It includes
// 0.2, so that only the message of Check refuses that version.
func Releases() (names []string) {
	for minor := connect.Behaviour(release.Behaviour02); int(minor) <= release.Minor(); minor++ {
		names = append(names, minor.String())
	}
	return names
}

// AsStored returns a configuration in which gregor.behaviour names the first release with the same
// defaults. A worker refuses the name of a release above its own, and must still be able to run the
// connector during a rolling upgrade. An invalid value stays, so that validation names it.
func AsStored(c connect.Config) connect.Config {
	if b := c.Behaviour(); b != connect.Unversioned && b.String() != c.String(connect.BehaviourProperty) {
		return c.WithBehaviour(b)
	}
	return c
}

// RecordLabel returns the version to store beside a connector's properties. That is the release that
// the user has written, or the version b if the configuration names no release. Every worker prefers
// the property to this label, so no worker sees a name that it refuses.
func RecordLabel(written connect.Config, b connect.Behaviour) string {
	if written.Behaviour() != connect.Unversioned {
		return written.String(connect.BehaviourProperty)
	}
	return Label(b)
}

// AsWritten undoes AsStored, with the label that RecordLabel has returned. Tools compare the
// configuration that they read with the one that they have sent, and save the connector again
// whenever the two differ.
func AsWritten(stored connect.Config, label string) connect.Config {
	b := stored.Behaviour()
	hasSameDefaults := b != connect.Unversioned && OfLabel(label) == b
	if hasSameDefaults && label != b.String() {
		return stored.With(connect.BehaviourProperty, label)
	}
	return stored
}
