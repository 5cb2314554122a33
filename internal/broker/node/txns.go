// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/markers"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/wire/peer"
)

// txnVersion is the feature of KIP-890: at level 2 the end of a transaction raises the
// producer's epoch.
const txnVersion = "transaction.version"

// startTxns makes the runtime of the transaction coordinators, and the loop that sends their
// markers.
func (n *Node) startTxns() {
	b := n.live.Broker()
	n.peers = n.newPeers()
	n.markerAPI = &api.Markers{Partitions: hosted{n.table, &n.image}, Groups: n.groups, Timeout: b.RequestTimeout}
	n.markers = markers.New(markers.Config{
		Leader: n.leaderOf, Send: n.sendMarkers,
		Done: func(ctx context.Context, partition int32, o txn.Order) error {
			_, err := n.txns.Write(ctx, partition, func(s *txn.Shard, now time.Time, _ coord.Ticket) coord.Result {
				return s.Complete(now, o)
			})
			return err
		},
		Refused: func(o txn.Order, p txn.Partition, err error) {
			n.logs.Logger(logCoord).Warn("a partition refuses the marker of a transaction", "transactional_id", o.ID,
				"producer", o.Producer, "epoch", o.Epoch, "topic", p.Topic, "partition", p.Partition, "error", err)
		},
	})
	n.txns = coord.New(coord.Config[*txn.Shard]{
		New: func(int32) *txn.Shard {
			return txn.New(&txn.Config{
				MaxTimeout: b.Txn.MaxTimeout, Expiration: b.Txn.IDExpiration, ExpirationCheck: b.Txn.ExpirationCheck,
				Level: n.image.Load().Feature(txnVersion),
			})
		},
		LoadBytes: b.Txn.LoadBufferBytes,
		Effect: func(partition, epoch int32, e coord.Effect) {
			if o, ok := e.(txn.Order); ok {
				n.markers.Order(partition, epoch, o)
			}
		},
		Events: n.txnEvents(n.logs.Logger(logCoord)), Now: n.cfg.Now,
	})
}

// txnEvents logs events of transaction coordinators.
func (n *Node) txnEvents(log *slog.Logger) coord.Events {
	return coord.Events{
		Loaded: func(p int32, records int64, took time.Duration) {
			n.txnLoads.Loaded(time.Now(), took)
			log.Debug("transaction coordinator loaded", "partition", p, "records", records, "took", took)
		},
		LoadFailed: func(p int32, err error) {
			log.Error("transaction coordinator cannot load its partition", "partition", p, "error", err)
		},
		BadRecord: func(p int32, offset int64, err error) {
			log.Error("unreadable transaction record was passed over", "partition", p, "offset", offset, "error", err)
		},
		WriteError: func(p int32, err error) {
			log.Warn("transaction coordinator cannot write", "partition", p, "error", err)
		},
		Note: func(_ int32, e coord.Note) {
			log.Info(e.Text, "transactional_id", e.Subject, "reason", e.Reason)
		},
	}
}

// publishTxns notifies the transaction coordinators of changed features and leaders.
func (n *Node) publishTxns(img *meta.Image, d *meta.Delta) {
	if slices.Contains(d.Features, txnVersion) {
		level := img.Feature(txnVersion)
		n.txns.Post(func(s *txn.Shard, _ time.Time) coord.Result {
			s.SetLevel(level)
			return coord.Result{}
		})
	}
	n.markers.Wake()
}

// leaderOf implements markers.Config.Leader.
func (n *Node) leaderOf(p txn.Partition) (int32, bool) {
	m := n.image.Load().Partition(p.Topic, p.Partition)
	if m == nil {
		return 0, false
	}
	return m.Leader, true
}

func (n *Node) sendMarkers(ctx context.Context, to int32, req *kmsg.WriteTxnMarkersRequest) (*kmsg.WriteTxnMarkersResponse, error) {
	if to == n.live.Broker().NodeID {
		return n.markerAPI.Write(ctx, req), nil
	}
	return peer.Ask[*kmsg.WriteTxnMarkersResponse](ctx, n.peers.To(to), req)
}

// txnFamilies are the requests of transactions.
func (n *Node) txnFamilies() (*api.Admission, [][]api.Route) {
	b := n.live.Broker()
	txns := &api.Txns{Shards: n.txns, Cluster: n.topics, Topics: n.topics, IDs: n.ids, AddWait: b.Txn.AddWait, Pending: n.markers.Pending}
	admission := &api.Admission{
		Cluster: n.topics, Self: b.NodeID, Here: txns, Enabled: n.verifies, Timeout: b.RequestTimeout,
		Ask: func(ctx context.Context, node int32, req *kmsg.AddPartitionsToTxnRequest) (*kmsg.AddPartitionsToTxnResponse, error) {
			return peer.Ask[*kmsg.AddPartitionsToTxnResponse](ctx, n.peers.To(node), req)
		},
	}
	return admission, [][]api.Route{txns.Routes(), n.markerAPI.Routes()}
}
