// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/owner"
)

// legacyConnectors lists stored connectors that may read the node's files. No
// configuration is accepted under a listed name, so the exemption never passes to a new one.
const legacyConnectors = "gregor.connect.legacy.connectors"

func (rt *Runtime) isLegacy(raw connect.Config) bool {
	return !owner.Has(raw) && slices.Contains(rt.worker.List(legacyConnectors), raw.String("name"))
}

// forLegacyConnector returns a state in which all files but the node's data may be read, and none written.
func (n NodeState) forLegacyConnector() NodeState {
	readable := slices.AppendSeq(slices.Concat(n.Private, n.ReadOnly, n.Credentials), maps.Keys(n.Secrets))
	n.User.Readable = true
	return NodeState{Private: n.Data, ReadOnly: readable, User: n.User, Listeners: n.Listeners}
}

// checkNotLegacy refuses to save a connector that is listed. Other nodes may obey the list even if this worker has no node.
func (rt *Runtime) checkNotLegacy(raw connect.Config) error {
	if !rt.isLegacy(raw) {
		return nil
	}
	return connect.InvalidSetting("name", "a connector cannot be saved while the worker's %s lists it", legacyConnectors)
}

// adviseOnRefusal names the remedy for a stored connector that an upgrade has cut off from a file.
func (c *configured) adviseOnRefusal(err error) error {
	if o := c.rt.options; !o.onNode || o.legacy || o.Confined || !errors.Is(err, connect.ErrNotAllowed) {
		return err
	}
	return fmt.Errorf("%w. If this stored connector must read a file of the server, set %s=%s",
		err, legacyConnectors, c.name())
}
