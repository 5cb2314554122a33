// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/api/groups"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/coord/share/persister"
	"gregor/internal/broker/node/hosted"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/protocol/wire/peer"
)

// startShareCoordination makes the runtime of the share coordinators, and their client.
func (co *coordination) startShareCoordination() {
	c := co.live.Broker().ShareState
	shard := share.Config{UpdatesPerSnapshot: c.UpdatesPerSnapshot, PruneInterval: c.PruneInterval, ColdInterval: c.ColdInterval}
	co.shareCounters = metrics.NewShareCoordinator(co.prunedShareState)
	co.shareShards = coord.New(coord.Config[*share.Shard]{
		New:          func(int32) *share.Shard { return share.New(shard) },
		WriteTimeout: c.WriteTimeout, LoadBytes: c.LoadBufferBytes, Codec: batch.Codec(c.Codec),
		Effect: co.pruneShareState, Events: co.shareEvents(), Now: co.now,
	})
	co.registry.MustRegister(co.shareCounters)
	for i := range co.sharePeers {
		co.sharePeers[i] = co.connector.NewPool()
	}
	co.shareState = persister.New(persister.Config{
		NodeID: co.live.Broker().NodeID, Image: co.image.Load, Local: co.onShareShard,
		CreateTopic: func() { co.topics.CreateInternal(internaltopic.ShareState) },
		Send: func(ctx context.Context, broker int32, connection int, req kmsg.Request) (kmsg.Response, error) {
			return peer.Ask[kmsg.Response](ctx, co.sharePeers[connection].To(broker), req)
		},
	})
}

func (co *coordination) stopShareCoordination() {
	co.shareState.Close()
	co.shareShards.Close()
	for _, p := range co.sharePeers {
		p.Close()
	}
}

// onShareShard implements persister.Config.Local.
func (co *coordination) onShareShard(ctx context.Context, partition int32, op share.Op) share.Outcome {
	began := time.Now()
	reply, err := co.shareShards.Write(ctx, partition, func(s *share.Shard, now time.Time, t coord.Ticket) coord.Result {
		r := s.Do(now, op)
		if r.Err != nil { // it is not the log's, and must not be converted
			return coord.Result{Answers: []coord.Answer{{To: t, Reply: r.Err}}}
		}
		return r
	})
	if err != nil {
		return share.Outcome{Err: coord.ClientError(err)}
	}
	if refused, ok := reply.(error); ok {
		return share.Outcome{Err: refused}
	}
	if op.Kind == share.Write {
		co.shareCounters.Wrote(time.Now(), time.Since(began))
	}
	return share.Outcome{State: reply.(share.State)}
}

// pruneShareState implements coord.Config.Effect for share coordinators.
func (co *coordination) pruneShareState(partition, _ int32, e coord.Effect) {
	co.topics.Background(func(context.Context) {
		p, err := hosted.Partitions{Table: co.table, Image: co.image}.Find(internaltopic.ShareState, partition)
		if before := e.(share.Prune).Before; err == nil && before > p.LogStart() {
			_, err = p.DeleteRecords(before)
		}
		if err != nil {
			co.logs.Logger(logCoord).Info("share state is not pruned until the next interval", "partition", partition, "error", err)
		}
	})
}

// prunedShareState yields the partitions of this node's share coordinators, with their log start.
func (co *coordination) prunedShareState(yield func(int32, int64) bool) {
	for _, partition := range co.shareShards.Owned() {
		p, err := hosted.Partitions{Table: co.table, Image: co.image}.Find(internaltopic.ShareState, partition)
		if err == nil && !yield(partition, p.LogStart()) {
			return
		}
	}
}

// changeShareState runs a change that a group has begun by itself. After an error the group begins it again.
func (co *coordination) changeShareState(c *sharegroup.StateChange) {
	co.topics.Background(func(ctx context.Context) {
		if _, err := co.shareGroupAPI.ChangeState(ctx, c); err != nil {
			co.logs.Logger(logCoord).Debug("the initialized partitions of a share group could not be stored", "group", c.Group, "error", err)
		}
	})
}

func (co *coordination) shareEvents() coord.Events {
	log := co.logs.Logger(logCoord)
	return coord.Events{
		LoadFailed: func(p int32, err error) {
			log.Error("share coordinator cannot load its partition", "partition", p, "error", err)
		},
		BadRecord: func(p int32, offset int64, err error) {
			log.Error("unreadable share state record was passed over", "partition", p, "offset", offset, "error", err)
		},
		WriteError: func(p int32, err error) { log.Warn("share coordinator cannot write", "partition", p, "error", err) },
		Note:       func(_ int32, e coord.Note) { log.Warn(e.Text, "share_partition", e.Subject, "reason", e.Reason) },
	}
}

// shareRoutes are the requests to the coordinators of share groups and of their state.
func (co *coordination) shareRoutes() []api.Route {
	co.shareGroupAPI = &groups.ShareGroups{
		Groups: co.groupAPI, Image: co.image.Load, Enabled: func() bool { return co.image.Load().Feature(shareVersion) > 0 },
		State: co.shareState.Do, Leaders: co.leaderOffsets(),
	}
	co.groupAPI.BeforeDelete, co.groupAPI.ShareLoadProblems = co.shareGroupAPI.DeleteAllState, co.shareShards.LoadProblems
	return append(co.shareGroupAPI.Routes(), (&groups.ShareState{Here: co.shareState.Here}).Routes()...)
}
