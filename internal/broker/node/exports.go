// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/access/custom"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/join"
	"gregor/internal/broker/node/services"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/voting"
	"gregor/internal/broker/replica"
	"gregor/internal/config"
)

// Services is what a started node offers to the services in its process.
type Services = services.Handle

// Services returns the node's interface for the services in its process.
func (n *Node) Services() *Services { return n.services.Handle() }

// Listening are the addresses that are bound, as NAME://host:port.
func (n *Node) Listening() []string { return n.server.listeners.Listening() }

// Advertised are the advertised endpoints, with actual ports.
func (n *Node) Advertised() []config.Endpoint { return n.self.advertised() }

// ErrOtherControllers means that other controllers may have a copy of the metadata log.
var ErrOtherControllers = join.ErrOtherControllers

// ReadMetadata reads the metadata log in a directory, see join.ReadMetadata.
func ReadMetadata(fsys vfs.FS, dir string) (*quorum.Salvage, error) {
	return join.ReadMetadata(fsys, dir)
}

// OrderRepair requests a repair of the metadata log from the next start, see join.OrderRepair.
func OrderRepair(fsys vfs.FS, dir string, alone bool) (*quorum.Salvage, error) {
	return join.OrderRepair(fsys, dir, alone)
}

// VoterIDFile is the name of the file with this node's id as a controller, see voting.ID.
const VoterIDFile = voting.IDFile

// RuleOverrides returns the settings that custom rules imply.
func RuleOverrides(r custom.Rules) []string {
	if r.Authorizer == nil {
		return nil
	}
	return []string{"authorizer.class.name=" + config.StandardAuthorizer}
}

// Image is the newest metadata that this node has published.
func (n *Node) Image() *meta.Image { return n.image.Load() }

// Dirs are the paths of the log directories.
func (n *Node) Dirs() []string { return n.live.Broker().LogDirs }

// Addr is the address that a listener is bound to, "" when there is none of
// that name; the name "" means the first.
func (n *Node) Addr(listener string) string { return n.server.listeners.Addr(listener) }

// Failed is closed when the node has failed. Err then returns the reason, and Close must still be
// called.
func (n *Node) Failed() <-chan struct{} { return n.state.failed }

// Err is the reason why Failed was closed, or nil while Failed is open.
func (n *Node) Err() error { return n.state.err() }

// Partitions returns the replicas of this node, nil before Start has opened them. It is for
// tests.
func (n *Node) Partitions() *replica.Table {
	if !n.state.up.Load() {
		return nil
	}
	return n.replicas.table
}

// Transactions calls fn for the committed state of every transactional id that this node
// coordinates. It is for tests.
func (n *Node) Transactions(ctx context.Context, fn func(partition int32, t *txn.Txn)) error {
	if !n.state.up.Load() {
		return nil
	}
	return n.coordination.txns.ReadAll(ctx, func(p int32, s *txn.Shard) {
		s.Each(func(t *txn.Txn) { fn(p, t) })
	})
}
