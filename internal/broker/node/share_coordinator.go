// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/coord/share/persister"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/protocol/wire/peer"
)

// shareVersion is the feature for share groups (KIP-932): 0 off, 1 on, 2 with dead letters (KIP-1191).
const shareVersion = "share.version"

// shareCoordination are the parts of a node that keep the state of share groups.
type shareCoordination struct {
	shareShards *coord.Runtime[*share.Shard]
	shareState  *persister.Client
	// sharePeers are apart from those of transactions, because a request holds its connection until
	// it is committed.
	sharePeers    [persister.Connections]*peer.Pool
	shareCounters *metrics.ShareCoordinator
	shareGroupAPI *api.ShareGroups
}

// shareGroups returns the settings of share groups. Their intervals may change at run time.
func (n *Node) shareGroups() sharegroup.Config {
	b := n.live.Broker()
	return sharegroup.Config{
		MaxSize: b.ShareGroups.MaxSize, ChangeTimeout: max(b.ShareGroups.InitializeRetry, b.Offsets.CommitTimeout),
		Intervals: func(img *meta.Image, group string) sharegroup.Intervals {
			own, c := img.Settings(meta.GroupResource, group).Map(), &n.live.Broker().ShareGroups
			return sharegroup.Intervals{Session: c.Session.Of(own), Heartbeat: c.Heartbeat.Of(own), Assignment: c.Assignment.Of(own)}
		},
	}
}

// startShareCoordination makes the runtime of the share coordinators, and their client.
func (n *Node) startShareCoordination() {
	c := n.live.Broker().ShareState
	shard := share.Config{UpdatesPerSnapshot: c.UpdatesPerSnapshot, PruneInterval: c.PruneInterval, ColdInterval: c.ColdInterval}
	n.shareCounters = metrics.NewShareCoordinator(n.prunedShareState)
	n.shareShards = coord.New(coord.Config[*share.Shard]{
		New:          func(int32) *share.Shard { return share.New(shard) },
		WriteTimeout: c.WriteTimeout, LoadBytes: c.LoadBufferBytes, Effect: n.pruneShareState, Events: n.shareEvents(), Now: n.cfg.Now,
	})
	n.registry.MustRegister(n.shareCounters)
	for i := range n.sharePeers {
		n.sharePeers[i] = n.newPeers()
	}
	n.shareState = persister.New(persister.Config{
		NodeID: n.live.Broker().NodeID, Image: n.Image, Local: n.onShareShard,
		CreateTopic: func() { n.topics.CreateInternal(internaltopic.ShareState) },
		Send: func(ctx context.Context, broker int32, connection int, req kmsg.Request) (kmsg.Response, error) {
			return peer.Ask[kmsg.Response](ctx, n.sharePeers[connection].To(broker), req)
		},
	})
}

func (n *Node) stopShareCoordination() {
	if n.shareState == nil {
		return
	}
	n.shareState.Close()
	n.shareShards.Close()
	for _, p := range n.sharePeers {
		p.Close()
	}
}

// onShareShard implements persister.Config.Local.
func (n *Node) onShareShard(ctx context.Context, partition int32, op share.Op) share.Outcome {
	began := time.Now()
	reply, err := n.shareShards.Write(ctx, partition, func(s *share.Shard, now time.Time, t coord.Ticket) coord.Result {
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
		n.shareCounters.Wrote(time.Now(), time.Since(began))
	}
	return share.Outcome{State: reply.(share.State)}
}

// pruneShareState implements coord.Config.Effect for share coordinators.
func (n *Node) pruneShareState(partition, _ int32, e coord.Effect) {
	n.topics.background(func(context.Context) {
		p, err := hosted{n.table, &n.image}.Find(internaltopic.ShareState, partition)
		if before := e.(share.Prune).Before; err == nil && before > p.LogStart() {
			_, err = p.DeleteRecords(before)
		}
		if err != nil {
			n.logs.Logger(logCoord).Info("share state is not pruned until the next interval", "partition", partition, "error", err)
		}
	})
}

// prunedShareState yields the partitions of this node's share coordinators, with their log start.
func (n *Node) prunedShareState(yield func(int32, int64) bool) {
	for _, partition := range n.shareShards.Owned() {
		p, err := hosted{n.table, &n.image}.Find(internaltopic.ShareState, partition)
		if err == nil && !yield(partition, p.LogStart()) {
			return
		}
	}
}

// changeShareState runs a change that a heartbeat has begun. After an error a later one begins anew.
func (n *Node) changeShareState(c *sharegroup.StateChange) {
	n.topics.background(func(ctx context.Context) {
		if _, err := n.shareGroupAPI.ChangeState(ctx, c); err != nil {
			n.logs.Logger(logCoord).Debug("the initialized partitions of a share group could not be stored", "group", c.Group, "error", err)
		}
	})
}

func (n *Node) shareEvents() coord.Events {
	log := n.logs.Logger(logCoord)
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

// shareCoordinationRoutes are the requests to the coordinators of share groups and of their state.
func (n *Node) shareCoordinationRoutes() []api.Route {
	n.shareGroupAPI = &api.ShareGroups{
		Groups: n.groupAPI, Image: n.Image, Enabled: func() bool { return n.Image().Feature(shareVersion) > 0 }, State: n.shareState.Do,
		NodeID: n.live.Broker().NodeID, Offsets: &api.Offsets{Partitions: hosted{n.table, &n.image}},
		AskOffsets: func(ctx context.Context, broker int32, req *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, error) {
			return peer.Ask[*kmsg.ListOffsetsResponse](ctx, n.peers.To(broker), req)
		},
	}
	n.groupAPI.BeforeDelete, n.groupAPI.ShareTroubles = n.shareGroupAPI.DeleteAllState, n.shareShards.Troubles
	return append(n.shareGroupAPI.Routes(), (&api.ShareState{Here: n.shareState.Here}).Routes()...)
}
