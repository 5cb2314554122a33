// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/client/fetch"
	"gregor/internal/protocol/extension"
	"gregor/internal/service/console/record"
)

// offsetsPerLookup is roughly how many records a scan reads in the time of one look-up. One scan serves all keys.
const offsetsPerLookup = 100

// checkCompacted refuses a topic in which tombstones erase nothing.
func (p *producer) checkCompacted(t *TopicFacts) error {
	switch {
	case !t.exists():
		return command.TopicError(t.name, kerr.UnknownTopicOrPartition, "")
	case !t.retention.known:
		fmt.Fprintf(p.Env.Err, "warning: tombstones erase values only in a compacted topic, and it is unknown whether %s is one, "+
			"because this user cannot read the topic's settings\n", t.name)
	case !t.compacted:
		return fmt.Errorf("%s is not compacted, so tombstones would erase nothing, and none was sent. To delete old records of all keys, "+
			"use gregor topic trim, or lower retention.ms. If the topic needs only the latest value of each key, "+
			"run gregor config set %[1]s cleanup.policy=compact,delete first. To send a tombstone for consumers only, leave out --everywhere", t.name)
	}
	return nil
}

// deleteEverywhere sends the tombstones of the input to each partition that has their keys. It reads uncommitted records too, because
// an open transaction may still commit.
func (p *producer) deleteEverywhere(ctx context.Context, in io.Reader, to *topicWriter) error {
	records, err := p.readAll(ctx, in, func(_, r *kgo.Record) error {
		if r.Key == nil || r.Value != nil {
			return errors.New("with --everywhere, each record needs a key and no value")
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(records) == 0 {
		return errors.New("the input is empty; with --key, send one empty line")
	}

	d := deletion{to: to, tombstones: map[string]*kgo.Record{}, found: map[string]bool{}}
	for _, r := range records {
		d.tombstones[string(r.Key)] = r
	}
	err = p.WithClient(ctx, func(ctx context.Context, cl *kgo.Client, _ *kadm.Client) error {
		d.log = &record.Log{Client: cl, Topic: to.name}
		return d.run(ctx)
	})
	if missing := len(d.tombstones) - len(d.found); err == nil && missing > 0 {
		fmt.Fprintf(p.Env.Err, "%d of %s had no value in any partition\n", missing, plural.Count(len(d.tombstones), "key"))
	}
	return err
}

type deletion struct {
	log        *record.Log
	to         *topicWriter
	tombstones map[string]*kgo.Record // by key
	found      map[string]bool        // the keys for which a tombstone was sent
}

func (d *deletion) run(ctx context.Context) error {
	var partitions []int32
	for p := range int32(d.to.partitions) {
		partitions = append(partitions, p)
	}
	ranges, unavailable, err := d.log.Ranges(ctx, partitions, 0)
	if err != nil {
		return err
	}
	if len(unavailable) > 0 {
		return fmt.Errorf("partition %d is not available, and may have the keys", unavailable[0])
	}

	for _, r := range ranges {
		live, err := d.lookUp(ctx, r)
		if err == nil && live == nil {
			live, err = d.scan(ctx, r)
		}
		if err != nil {
			return err
		}

		for _, key := range slices.Sorted(maps.Keys(live)) {
			tombstone := *d.tombstones[key]
			tombstone.Partition, d.found[key] = r.Partition, true
			if err := d.to.send(&tombstone); err != nil {
				return err
			}
		}
	}
	return nil
}

// liveKeys are the keys of a partition that need a tombstone.
type liveKeys map[string]bool

// apply takes a key's newest record so far. The tombstone of a transaction does not count, because it may be aborted.
func (live liveKeys) apply(r *kgo.Record) {
	if r.Value == nil && !r.Attrs.IsTransactional() {
		delete(live, string(r.Key))
	} else {
		live[string(r.Key)] = true
	}
}

// lookUp returns nil if the topic has no index, or a scan is faster.
func (d *deletion) lookUp(ctx context.Context, r record.Range) (liveKeys, error) {
	if int64(r.To-r.From) < offsetsPerLookup*int64(len(d.tombstones)) {
		return nil, nil
	}

	live := liveKeys{}
	for key := range d.tombstones {
		for before := int64(r.To); before > int64(r.From); {
			query := extension.KeyQuery{Key: []byte(key), Backward: true, Limit: 1, Before: before}
			chunk, err := d.log.FetchKey(ctx, fetch.Request{Partition: r.Partition, Offset: int64(r.From), MaxBytes: 1 << 20, Key: &query})
			if err != nil || chunk == nil {
				return nil, err
			}
			if len(chunk.Records) > 0 {
				live.apply(chunk.Records[len(chunk.Records)-1])
				break
			}
			before = chunk.To
		}
	}
	return live, nil
}

func (d *deletion) scan(ctx context.Context, within record.Range) (liveKeys, error) {
	search := record.Search{Log: d.log, Oldest: true, Match: func(r *kgo.Record) bool {
		return r.Key != nil && d.tombstones[string(r.Key)] != nil
	}}
	search.Start([]record.Range{within}, nil)

	live := liveKeys{}
	for !search.Done() {
		r, err := search.Step(ctx)
		if err != nil {
			return nil, err
		}
		if r != nil {
			live.apply(r)
		}
	}
	return live, nil
}
