// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"

	"gregor/connect"
	"gregor/internal/base/release"
)

// RecordedBehaviour is a version of behaviour as the members of a stored JSON object.
//
// A worker of 0.11 takes a version that it does not know for the oldest that it runs, and would write old forms among the
// new ones. It neither starts nor saves a connector of the version 0.2, though. So the member that it reads has 0.2 for
// each version from 0.12 on, and a second member has the true version.
type RecordedBehaviour struct {
	Earlier string `json:"behaviour,omitempty"`
	Later   string `json:"behaviour.v2,omitempty"`
}

// RecordBehaviour takes the name of a release, or any other label.
func RecordBehaviour(label string) RecordedBehaviour {
	if (connect.Config{connect.BehaviourProperty: label}).Behaviour() >= release.Behaviour012 {
		return RecordedBehaviour{Earlier: connect.Behaviour(release.Behaviour02).String(), Later: label}
	}
	return RecordedBehaviour{Earlier: label}
}

// Label undoes RecordBehaviour.
func (r RecordedBehaviour) Label() string { return cmp.Or(r.Later, r.Earlier) }
