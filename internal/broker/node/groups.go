// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"log/slog"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/api/groups"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/coord/group/classic"
	"gregor/internal/broker/coord/group/consumer"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/group/streams"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/hosted"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/diagnose/rebalance"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/wire/peer"
)

func (co *coordination) startGroups() {
	b := co.live.Broker()
	shard := &group.Config{
		Share:           co.shareGroups(),
		Streams:         co.streamsGroups(),
		Consumer:        co.consumerGroups(),
		Classic:         classic.Config{InitialRebalanceDelay: b.Groups.InitialRebalanceDelay, MaxSize: b.Groups.MaxSize, Clock: co.clock},
		Clock:           co.clock,
		OffsetRetention: b.Offsets.Retention, RetentionCheck: b.Offsets.RetentionCheck, MaxMetadata: b.Offsets.MetadataMaxBytes,
	}
	co.groups = coord.New(coord.Config[*group.Shard]{
		New:          func(partition int32) *group.Shard { return group.NewOfPartition(shard, partition) },
		WriteTimeout: b.Offsets.CommitTimeout, LoadBytes: b.Offsets.LoadBufferBytes, Codec: batch.Codec(b.Offsets.Codec),
		Events: co.groupEvents(), Now: co.now, Effect: co.groupEffect,
	})
}

// makeGroupAPI makes the handler of the requests that all kinds of groups share.
func (co *coordination) makeGroupAPI(admission *groups.Admission) *groups.Groups {
	b := co.live.Broker()
	co.groupAPI = &groups.Groups{
		Shards: co.groups, Cluster: co.topics, Topics: co.topics,
		MinSession: b.Groups.MinSession, MaxSession: b.Groups.MaxSession, NewID: func() string { return uuid.New().String() },
		Admission: admission, Logs: hosted.Partitions{Table: co.table, Image: co.image},
	}
	if !b.Consumer.Enabled {
		co.groupAPI.TurnedOff = append(co.groupAPI.TurnedOff, "consumer")
	}
	if !b.Streams.Enabled {
		co.groupAPI.TurnedOff = append(co.groupAPI.TurnedOff, "streams")
	}
	return co.groupAPI
}

// consumerGroups returns the settings of consumer groups. Their intervals may change at run time.
func (co *coordination) consumerGroups() consumer.Config {
	b := co.live.Broker()
	return consumer.Config{
		MaxSize: b.Consumer.MaxSize, MaxClassicSize: b.Groups.MaxSize, Assignors: b.Consumer.Assignors,
		PatternRefresh: b.Consumer.PatternRefresh,
		Upgrade:        b.Consumer.Upgrade, Downgrade: b.Consumer.Downgrade,
		Intervals: func(img *meta.Image, group string) consumer.Intervals {
			own, c := img.Settings(meta.GroupResource, group).Map(), &co.live.Broker().Consumer
			return consumer.Intervals{Session: c.Session.Of(own), Heartbeat: c.Heartbeat.Of(own), Assignment: c.Assignment.Of(own)}
		},
	}
}

// shareGroups returns the settings of share groups. Their intervals may change at run time.
func (co *coordination) shareGroups() sharegroup.Config {
	b := co.live.Broker()
	return sharegroup.Config{
		MaxSize: b.ShareGroups.MaxSize, ChangeTimeout: max(b.ShareGroups.InitializeRetry, b.Offsets.CommitTimeout),
		Intervals: func(img *meta.Image, group string) sharegroup.Intervals {
			own, c := img.Settings(meta.GroupResource, group).Map(), &co.live.Broker().ShareGroups
			return sharegroup.Intervals{Session: c.Session.Of(own), Heartbeat: c.Heartbeat.Of(own), Assignment: c.Assignment.Of(own)}
		},
	}
}

func (co *coordination) streamsEnabled() bool { return co.image.Load().Feature(streamsVersion) > 0 }

// streamsGroups returns the settings of streams groups, which may change at run time.
func (co *coordination) streamsGroups() streams.Config {
	return streams.Config{
		MaxSize: co.live.Broker().Streams.MaxSize,
		Settings: func(img *meta.Image, id string) streams.Settings {
			own, c := img.Settings(meta.GroupResource, id).Map(), &co.live.Broker().Streams
			return streams.Settings{
				Session: c.Session.Of(own), Heartbeat: c.Heartbeat.Of(own), Assignment: c.Assignment.Of(own),
				InitialDelay: c.InitialDelay.Of(own), TaskOffsets: c.TaskOffsets.Of(own),
				Standbys: int(c.Standbys.Of(own)), Warmups: int(c.Warmups.Of(own)), RecoveryLag: c.RecoveryLag.Of(own),
				RackTags: c.RackTags(own),
			}
		},
	}
}

// groupEffect implements coord.Config.Effect for groups.
func (co *coordination) groupEffect(partition, _ int32, e coord.Effect) {
	switch e := e.(type) {
	case *consumer.ResolvePatterns:
		co.resolvePatterns(partition, e)
	case *sharegroup.StateChange:
		co.changeShareState(e)
	case *streams.MeasureChangelogs:
		co.measureChangelogs(partition, e)
	}
}

// leaderOffsets returns what asks this broker and the others for the offsets of their partitions.
func (co *coordination) leaderOffsets() *groups.LeaderOffsets {
	return &groups.LeaderOffsets{
		Cluster: co.topics, NodeID: co.live.Broker().NodeID,
		Own: &api.Offsets{Partitions: hosted.Partitions{Table: co.table, Image: co.image}},
		Ask: func(ctx context.Context, broker int32, req *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, error) {
			return peer.Ask[*kmsg.ListOffsetsResponse](ctx, co.pool.To(broker), req)
		},
	}
}

// measureChangelogs tells a streams group the sizes of its changelogs. After an error the group asks again.
func (co *coordination) measureChangelogs(partition int32, m *streams.MeasureChangelogs) {
	co.topics.Background(func(ctx context.Context) {
		sizes := co.leaderOffsets().Sizes(ctx, m.Partitions)
		_, err := co.groups.Write(ctx, partition, func(s *group.Shard, now time.Time, _ coord.Ticket) coord.Result {
			return s.ChangelogsMeasured(now, m.Group, sizes)
		})
		if err != nil && ctx.Err() == nil {
			co.logs.Logger(logCoord).Debug("a streams group did not get the sizes of its changelogs", "group", m.Group, "error", err)
		}
	})
}

// resolvePatterns matches the patterns away from the loop of the group's partition, because there may
// be very many topics.
func (co *coordination) resolvePatterns(partition int32, p *consumer.ResolvePatterns) {
	co.topics.Background(func(ctx context.Context) {
		found := p.Resolve()
		// After an error the group asks again.
		_, err := co.groups.Write(ctx, partition, func(s *group.Shard, now time.Time, _ coord.Ticket) coord.Result {
			return s.PatternsResolved(now, p.Group, found)
		})
		if err != nil && ctx.Err() == nil {
			co.logs.Logger(logCoord).Debug("the topics of a subscription could not be stored", "group", p.Group, "error", err)
		}
	})
}

// groupEvents logs the events of group coordinators, and counts rebalances.
func (co *coordination) groupEvents() coord.Events {
	events, rebalances := coordEvents(co.logs.Logger(logCoord)), metrics.NewRebalances(co.registry)
	log := events.Note
	events.Note = func(partition int32, note coord.Note) {
		log(partition, note)
		if r, ok := note.Event.(*rebalance.Report); ok {
			rebalances.Ended(r.Type, string(r.Causes[0].Kind), r.Took(), r.Moved)
		}
	}
	return events
}

// coordEvents logs events of group coordinators.
func coordEvents(log *slog.Logger) coord.Events {
	return coord.Events{
		Loaded: func(p int32, records int64, took time.Duration) {
			log.Debug("group coordinator loaded", "partition", p, "records", records, "took", took)
		},
		LoadFailed: func(p int32, err error) {
			log.Error("group coordinator cannot load its partition", "partition", p, "error", err)
		},
		BadRecord: func(p int32, offset int64, err error) {
			log.Error("unreadable group record was passed over", "partition", p, "offset", offset, "error", err)
		},
		WriteError: func(p int32, err error) {
			log.Warn("group coordinator cannot write", "partition", p, "error", err)
		},
		Note: func(_ int32, n coord.Note) {
			if _, isTooLarge := n.Event.(group.TooLarge); isTooLarge {
				log.Warn(n.Text, "group", n.Subject, "reason", n.Reason)
				return
			}
			log.Info(n.Text, "group", n.Subject, "member", n.Member, "generation", n.Generation, "reason", n.Reason)
		},
	}
}
