// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/await"
)

// countedTopic has the name that the guide's examples use.
const countedTopic = "orders"

// ledger produces numbered records with acks=all, and knows where the acknowledged ones must be. Its methods are for the
// test's goroutine.
type ledger struct {
	t    *testing.T
	stop func() // It is nil during a pause.
	next int    // The producer owns it while it runs.
	// copied is set once the records have passed MirrorMaker, which changes offsets and may repeat records.
	copied bool

	mu           sync.Mutex // guards acknowledged
	acknowledged map[int]recordPlace
}

type recordPlace struct {
	partition int32
	offset    int64
}

func newLedger(t *testing.T) *ledger { return &ledger{t: t, acknowledged: map[int]recordPlace{}} }

func (l *ledger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acknowledged)
}

// resume starts the producer unless it runs, and returns when each partition has taken further records.
func (l *ledger) resume(s *site) {
	l.t.Helper()
	const partitions = 4
	if l.stop == nil {
		client := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.ProducerLinger(0))
		stop := repeat(l.t, 100*time.Millisecond, func(ctx context.Context) { l.produce(ctx, client, int32(l.next%partitions)) })
		l.t.Cleanup(client.Close)
		l.stop = func() {
			stop()
			client.Close()
		}
	}

	want := l.count() + 2*partitions
	await.Until(l.t, "records are acknowledged", func() (bool, string) { return l.count() >= want, fmt.Sprint(l.count(), " of ", want) })
}

// produce fails the test for an error that reaches the application. A record that is given up at a pause may exist or not.
func (l *ledger) produce(ctx context.Context, client *kgo.Client, partition int32) {
	number := l.next
	l.next++
	result := make(chan error, 1)
	record := &kgo.Record{Topic: countedTopic, Partition: partition, Value: []byte(strconv.Itoa(number))}
	client.Produce(ctx, record, func(_ *kgo.Record, err error) { result <- err })

	select {
	case <-ctx.Done():
	case err := <-result:
		l.mu.Lock()
		defer l.mu.Unlock()
		if err == nil {
			l.acknowledged[number] = recordPlace{partition, record.Offset}
		} else if ctx.Err() == nil {
			l.t.Errorf("record %d: %v, want it to be acknowledged", number, err)
		}
	}
}

func (l *ledger) pause() {
	if l.stop != nil {
		l.stop()
		l.stop = nil
	}
}

// compare needs a pause.
func (l *ledger) compare(s *site) error {
	l.t.Helper()
	found := readNumbers(s, countedTopic)
	for number, want := range l.acknowledged {
		places := found[number]
		exact := len(places) == 1 && places[0] == want
		if len(places) == 0 || (!exact && !l.copied) {
			return fmt.Errorf("record %d of %d is at %v, want it once at %v", number, len(l.acknowledged), places, want)
		}
	}
	return nil
}

// readNumbers reads a topic to its end, and returns the places of each number.
func readNumbers(s *site, topic string) (found map[int][]recordPlace) {
	s.t.Helper()
	s.ask("read "+topic, func(ctx context.Context, client *kgo.Client) error {
		ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
		if err := errors.Join(err, ends.Error()); err != nil {
			return err
		}
		unread := map[int32]int64{}
		ends.Each(func(end kadm.ListedOffset) {
			if end.Offset > 0 {
				unread[end.Partition] = end.Offset
			}
		})

		consumer := s.client(kgo.ConsumeTopics(topic), kgo.KeepControlRecords())
		defer consumer.Close()
		found = map[int][]recordPlace{}
		for len(unread) > 0 && ctx.Err() == nil {
			consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				if number, err := strconv.Atoi(string(r.Value)); err == nil && !r.Attrs.IsControl() {
					found[number] = append(found[number], recordPlace{r.Partition, r.Offset})
				}
				if r.Offset+1 >= unread[r.Partition] {
					delete(unread, r.Partition)
				}
			})
		}
		return ctx.Err()
	})
	return found
}
