// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"strings"

	"gregor/connect"
	"gregor/internal/base/release"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

// Unknown is the label of connect.Unversioned. An empty label means that nothing is recorded.
const Unknown = "unknown"

// Label returns a version as it is recorded.
func Label(b connect.Behaviour) string {
	if b == connect.Unversioned {
		return Unknown
	}
	return b.String()
}

// OfLabel undoes Label.
func OfLabel(label string) connect.Behaviour {
	return connect.Config{connect.BehaviourProperty: label}.Behaviour()
}

// Of returns the version of behaviour of a stored connector. A connector that has none, such as one
// that a Java worker has stored, has the version 0.3.
func Of(configs store.Snapshot, statuses store.StatusSnapshot, name string) connect.Behaviour {
	c := configs.Connectors[name]
	labels := []string{c.Config[connect.BehaviourProperty], c.Behaviour}
	for task := -1; task < len(c.Tasks); task++ {
		labels = append(labels, statuses.Jobs[plan.Job{Connector: name, Task: task}].Behaviour)
	}

	for _, label := range labels {
		if strings.TrimSpace(label) != "" {
			return OfLabel(label)
		}
	}
	return release.Behaviour03
}

// UpgradeStep is the remedy for a connector of the version 0.2.
const UpgradeStep = "follow the step \"Connectors of behaviour 0.2\" in docs/reference/upgrade.md, and then set " +
	connect.BehaviourProperty + "=0.3"

// Check refuses a configuration whose version of behaviour cannot run.
func Check(c connect.Config) error {
	if c.Behaviour() != release.Behaviour02 {
		return nil
	}
	return connect.InvalidSetting(connect.BehaviourProperty,
		"the behaviour 0.2 is no longer supported, and later ones can write other columns and directories; %s", UpgradeStep)
}
