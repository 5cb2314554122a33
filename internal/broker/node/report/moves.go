// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"slices"
	"strconv"
	"time"

	"gregor/internal/balance"
	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

const (
	moveSampleInterval = 10 * time.Second
	// movePatience is how long a reassignment without a throttle may copy nothing.
	movePatience = 2 * time.Minute
	// throttledRounds is how often every broker may get its turn at a shared throttle before this one.
	throttledRounds = 10
)

// WatchMoves finds the reassignments to this broker that copy nothing, until ctx ends. A single look, which is all that a command
// has, cannot tell them from slow ones.
func (r *Reporter) WatchMoves(ctx context.Context) {
	var progress moveProgress
	var incoming []activity.StuckMove
	var scanned *meta.Image
	for wait.Sleep(ctx, moveSampleInterval) == nil {
		img, settings := r.cfg.Image(), r.cfg.Live.Broker()
		if img != scanned {
			incoming, scanned = incomingReplicas(img, settings.NodeID), img
		}

		samples := make([]moveSample, len(incoming))
		for i, m := range incoming {
			samples[i] = moveSample{move: m, end: r.logEnd(m), patience: patienceFor(m, img, settings)}
		}
		r.stuck.Store(new(progress.note(samples)))
	}
}

// stuckMoves leaves out what rights may not describe, and what has ended since the last sample.
func (r *Reporter) stuckMoves(rights *acl.Rights) (moves []activity.StuckMove) {
	stuck := r.stuck.Load()
	if stuck == nil {
		return nil
	}

	img, self := r.cfg.Image(), r.cfg.Live.Broker().NodeID
	for _, m := range *stuck {
		p := img.Partition(m.Topic, m.Partition)
		if len(moves) < maxReported && p != nil && awaits(p, self) && rights.May(acl.Topic, acl.Describe, m.Topic) {
			moves = append(moves, m)
		}
	}
	return moves
}

// awaits tells whether a reassignment waits for a broker that has a leader to copy from.
func awaits(p *meta.Partition, broker int32) bool {
	return slices.Contains(p.Adding, broker) && !p.InSync(broker) && p.Leader != meta.NoLeader
}

func incomingReplicas(img *meta.Image, self int32) (moves []activity.StuckMove) {
	for t := range img.Topics() {
		for i, p := range t.Partitions() {
			if awaits(p, self) {
				moves = append(moves, activity.StuckMove{Topic: t.Name, Partition: i, Leader: p.Leader})
			}
		}
	}
	return moves
}

// logEnd returns 0 for a replica without a log.
func (r *Reporter) logEnd(m activity.StuckMove) int64 {
	if p := r.cfg.Table.Named(m.Topic, m.Partition); p != nil {
		if log := p.Log(); log != nil {
			return log.End()
		}
	}
	return 0
}

// patienceFor allows for the pauses of throttles, which let a whole response pass and then wait until their rate has covered it.
func patienceFor(m activity.StuckMove, img *meta.Image, b *config.Broker) time.Duration {
	const longest = 365 * 24 * time.Hour
	rate := lowestRate(m, img, b)
	if rate == config.Unthrottled {
		return movePatience
	}

	var bytes float64
	for range img.Brokers() {
		bytes += throttledRounds * float64(b.Replica.FetchMaxTotal)
	}
	return movePatience + time.Duration(min(bytes/float64(max(rate, 1)), longest.Seconds()))*time.Second
}

// lowestRate returns the lowest of the rates that may apply to a move.
func lowestRate(m activity.StuckMove, img *meta.Image, b *config.Broker) int64 {
	rate := int64(config.Unthrottled)
	if b.Balance.Enabled {
		rate = b.Balance.BytesPerSecond
	}

	topic := img.Settings(meta.TopicResource, m.Topic)
	if list, _ := topic.Get(balance.FollowerReplicas); list != "" {
		rate = min(rate, b.Replica.FollowerRate)
	}
	if list, _ := topic.Get(balance.LeaderReplicas); list != "" {
		text, _ := img.Settings(meta.BrokerResource, strconv.Itoa(int(m.Leader))).Get(balance.LeaderRate)
		ofLeader, ok := config.Integer(text)
		if !ok {
			ofLeader = b.Replica.LeaderRate // The leader has no rate of its own, so it is likely to have the same default.
		}
		rate = min(rate, ofLeader)
	}
	return rate
}

// moveSample is a new replica at one tick.
type moveSample struct {
	move     activity.StuckMove
	end      int64
	patience time.Duration
}

// moveProgress has the replicas of the last tick. It counts ticks and reads no clock, so the time for which the process was
// suspended does not count.
type moveProgress map[activity.StuckMove]copyState

type copyState struct {
	end int64
	// idle is the time since any new replica has got records from the same leader.
	idle time.Duration
	// stuck stays set until this replica itself advances, so that other moves do not hide it again.
	stuck bool
}

// note is called once for each tick, and returns the stuck replicas. Those of one leader take turns in its responses, so one that
// waits while another advances or ends is not stuck.
func (p *moveProgress) note(samples []moveSample) (stuck []activity.StuckMove) {
	last, next := *p, moveProgress{}
	for _, s := range samples {
		next[s.move] = copyState{end: s.end}
	}
	delivers := map[int32]bool{}
	for m, was := range last {
		if now, remains := next[m]; !remains || now.end != was.end {
			delivers[m.Leader] = true
		}
	}

	for _, s := range samples {
		state, known := last[s.move]
		if !known || state.end != s.end {
			continue
		}

		state.idle += moveSampleInterval
		if delivers[s.move.Leader] {
			state.idle = 0
		}
		state.stuck = state.stuck || state.idle >= s.patience
		next[s.move] = state
		if state.stuck {
			stuck = append(stuck, s.move)
		}
	}
	*p = next
	return stuck
}
