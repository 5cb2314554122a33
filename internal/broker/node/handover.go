// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"

	"gregor/internal/broker/node/handover"
	"gregor/internal/broker/node/takeover"
)

// checkDirs is the first phase of a start, because a directory may be Kafka's: before a takeover, or after a handover.
func (n *Node) checkDirs(context.Context) error {
	if err := handover.Refuse(n.cfg.FS, takeover.Paths(n.live.Broker())); err != nil {
		return err
	}
	return n.replicas.takeover.Prepare()
}
