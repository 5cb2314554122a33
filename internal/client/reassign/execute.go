// SPDX-License-Identifier: Apache-2.0

package reassign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/balance"
	"gregor/internal/base/wait"
	"gregor/internal/client"
)

// Execute moves a batch of partitions at a time, waits for each batch, and elects preferred
// leaders at the end. If it is interrupted, the cluster completes the current batch.
// rate is the throttle in bytes a second, 0 for none.
func Execute(ctx context.Context, cl *kgo.Client, moves []balance.Move, batchSize int, rate int64, progress func(done int)) error {
	done := 0
	for batch := range slices.Chunk(moves, batchSize) {
		if err := moveBatch(ctx, cl, batch, rate); err != nil {
			return fmt.Errorf("%d of %d partitions moved: %w", done, len(moves), err)
		}
		done += len(batch)
		progress(done)
	}
	return electPreferredLeaders(ctx, kadm.NewClient(cl), moves)
}

func moveBatch(ctx context.Context, cl *kgo.Client, batch []balance.Move, rate int64) error {
	from := map[client.TopicPartition][]int32{}
	to := map[client.TopicPartition][]int32{}
	var brokers []int32
	copies := 0
	for _, m := range batch {
		p := client.TopicPartition{Topic: m.Topic, Partition: m.Index}
		from[p] = m.From
		to[p] = m.To
		brokers = slices.Concat(brokers, m.From, m.To)
		copies += m.Copies()
	}
	throttled := rate > 0 && copies > 0
	if throttled {
		if err := SetThrottle(ctx, cl.Request, ProposedMoves(nil, to, from), rate); err != nil {
			return err
		}
	}
	refused, err := Alter(ctx, cl.Request, to, false)
	if err != nil {
		return err
	}
	if err := waitForReassignments(ctx, cl, batch); err != nil {
		if ctx.Err() != nil {
			return errors.New("stopped; the cluster completes the current batch (gregor cluster status shows it, kafka-reassign-partitions --verify removes the throttle)")
		}
		return err
	}
	if throttled {
		slices.Sort(brokers)
		if err := Unthrottle(ctx, cl.Request, slices.Compact(brokers), client.TopicsOf(client.SortedPartitions(to))); err != nil {
			return err
		}
	}
	var lines []string
	for _, p := range client.SortedPartitions(refused) {
		lines = append(lines, fmt.Sprintf("%s: %s", p, refused[p]))
	}
	if len(lines) > 0 {
		return fmt.Errorf("refused: %s", strings.Join(lines, "; "))
	}
	return nil
}

// waitForReassignments returns when no partition of batch is being moved any more.
func waitForReassignments(ctx context.Context, cl *kgo.Client, batch []balance.Move) error {
	backoff := wait.Backoff{First: 50 * time.Millisecond, Longest: time.Second}
	for polls := 1; ; polls++ {
		moving, err := List(ctx, cl.Request, nil)
		if err != nil {
			return err
		}
		busy := slices.ContainsFunc(batch, func(m balance.Move) bool {
			_, is := moving[client.TopicPartition{Topic: m.Topic, Partition: m.Index}]
			return is
		})
		if !busy {
			return nil
		}
		if err := wait.Sleep(ctx, backoff.Delay(polls)); err != nil {
			return err
		}
	}
}

// electPreferredLeaders elects the first replica of each partition as its leader.
func electPreferredLeaders(ctx context.Context, adm *kadm.Client, moves []balance.Move) error {
	if len(moves) == 0 {
		return nil
	}
	set := kadm.TopicsSet{}
	for _, m := range moves {
		set.Add(m.Topic, m.Index)
	}
	results, err := adm.ElectLeaders(ctx, kadm.ElectPreferredReplica, set)
	if err != nil {
		return err
	}
	failed := 0
	for _, ps := range results {
		for _, r := range ps {
			if r.Err != nil && !errors.Is(r.Err, kerr.ElectionNotNeeded) {
				failed++
			}
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d partitions are not led by their first replica; gregor cluster status says why", failed)
	}
	return nil
}
