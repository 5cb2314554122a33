// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/api/groups"
	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/markers"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/hosted"
	"gregor/internal/broker/replica"
	"gregor/internal/protocol/wire/peer"
)

// startTxns makes the runtime of the transaction coordinators, and the loop that sends their
// markers.
func (co *coordination) startTxns() {
	b := co.live.Broker()
	co.pool = co.connector.NewPool()
	co.markerAPI = &groups.Markers{
		Partitions: hosted.Partitions{Table: co.table, Image: co.image}, Groups: co.groups, Timeout: b.RequestTimeout,
	}
	co.markers = markers.New(markers.Config{
		Leader: co.leaderOf, Send: co.sendMarkers,
		Done: func(ctx context.Context, partition int32, o txn.Order) error {
			_, err := co.txns.Write(ctx, partition, func(s *txn.Shard, now time.Time, _ coord.Ticket) coord.Result {
				return s.Complete(now, o)
			})
			return err
		},
		Refused: func(o txn.Order, p txn.Partition, err error) {
			co.logs.Logger(logCoord).Warn("a partition refuses the marker of a transaction", "transactional_id", o.ID,
				"producer", o.Producer, "epoch", o.Epoch, "topic", p.Topic, "partition", p.Partition, "error", err)
		},
	})
	co.txns = coord.New(coord.Config[*txn.Shard]{
		New: func(int32) *txn.Shard {
			return txn.New(&txn.Config{
				MaxTimeout: b.Txn.MaxTimeout, Expiration: b.Txn.IDExpiration, ExpirationCheck: b.Txn.ExpirationCheck,
				Level: co.image.Load().Feature(txnVersion), Clock: co.clock,
			})
		},
		LoadBytes: b.Txn.LoadBufferBytes,
		Effect: func(partition, epoch int32, e coord.Effect) {
			if o, ok := e.(txn.Order); ok {
				co.markers.Order(partition, epoch, o)
			}
		},
		Events: co.txnEvents(co.logs.Logger(logCoord)), Now: co.now,
	})
}

// txnEvents logs events of transaction coordinators.
func (co *coordination) txnEvents(log *slog.Logger) coord.Events {
	return coord.Events{
		Loaded: func(p int32, records int64, took time.Duration) {
			co.txnLoads.Loaded(time.Now(), took)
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
func (co *coordination) publishTxns(img *meta.Image, d *meta.Delta) {
	if slices.Contains(d.Features, txnVersion) {
		level := img.Feature(txnVersion)
		co.txns.Post(func(s *txn.Shard, _ time.Time) coord.Result {
			s.SetLevel(level)
			return coord.Result{}
		})
	}
	co.markers.Wake()
}

// leaderOf implements markers.Config.Leader.
func (co *coordination) leaderOf(p txn.Partition) (int32, bool) {
	m := co.image.Load().Partition(p.Topic, p.Partition)
	if m == nil {
		return 0, false
	}
	return m.Leader, true
}

func (co *coordination) sendMarkers(
	ctx context.Context, to int32, req *kmsg.WriteTxnMarkersRequest,
) (*kmsg.WriteTxnMarkersResponse, error) {
	if to == co.live.Broker().NodeID {
		return co.markerAPI.Write(ctx, req), nil
	}
	return peer.Ask[*kmsg.WriteTxnMarkersResponse](ctx, co.pool.To(to), req)
}

// txnFamilies are the requests of transactions.
func (co *coordination) txnFamilies(ids *controllerapi.ProducerIDs, admit api.Admit) (*groups.Admission, [][]api.Route) {
	b := co.live.Broker()
	txns := &groups.Txns{
		Shards: co.txns, Cluster: co.topics, Topics: co.topics, IDs: ids, AddWait: b.Txn.AddWait, Pending: co.markers.Pending,
	}
	txns.Admit = admit
	txns.WriteRefusal = func(topic string) error { return replica.ImportRefusal(topic, co.image.Load().ImportOf(topic)) }
	admission := &groups.Admission{
		Cluster: co.topics, Self: b.NodeID, Here: txns, Enabled: co.verifies, Timeout: b.RequestTimeout,
		Ask: func(ctx context.Context, node int32, req *kmsg.AddPartitionsToTxnRequest) (*kmsg.AddPartitionsToTxnResponse, error) {
			return peer.Ask[*kmsg.AddPartitionsToTxnResponse](ctx, co.pool.To(node), req)
		},
	}
	return admission, [][]api.Route{txns.Routes(), co.markerAPI.Routes()}
}
