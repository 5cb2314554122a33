// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testbroker"
)

// timeout limits each method that waits for the brokers.
const timeout = 30 * time.Second

// fixture has the methods that a Broker and a Cluster share.
type fixture struct {
	t    testing.TB
	core *testbroker.Cluster
}

func (f fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatalf("brokertest: %v", err)
	}
}

func (f fixture) must(do func(context.Context) error) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	f.check(do(ctx))
}

// Send writes records to a topic in their order, and sets their partitions and offsets. A record goes to the partition of its
// key, as with Java's client, or to partition 0 without a key. The broker creates a missing topic, unless its settings forbid that.
func (f fixture) Send(topic string, records ...*kgo.Record) {
	f.t.Helper()
	f.SendTo(topic, testbroker.ByKey, records...)
}

// SendTo is like Send, but writes to the given partition.
func (f fixture) SendTo(topic string, partition int32, records ...*kgo.Record) {
	f.t.Helper()
	for _, r := range records {
		r.Partition = partition
	}
	f.must(func(ctx context.Context) error { return f.core.Produce(ctx, topic, records) })
}

// Records returns what a consumer with read_committed would read from the topic, ordered by partition and offset.
func (f fixture) Records(topic string) (records []*kgo.Record) {
	f.t.Helper()
	f.must(func(ctx context.Context) (err error) {
		records, err = f.core.Records(ctx, topic)
		return err
	})
	return records
}

// WaitForRecords waits until the topic exists and has at least count committed records, and returns all of them. Like the other
// waits, it fails the test after 30 seconds, and says what it saw instead.
func (f fixture) WaitForRecords(topic string, count int) (records []*kgo.Record) {
	f.t.Helper()
	f.must(func(ctx context.Context) (err error) {
		records, err = f.core.WaitForRecords(ctx, topic, count)
		return err
	})
	return records
}

// WaitForGroup waits until the group is stable with at least so many members, and they have their partitions.
func (f fixture) WaitForGroup(group string, members int) {
	f.t.Helper()
	f.must(func(ctx context.Context) error { return f.core.WaitForGroup(ctx, group, members) })
}

// WaitUntilConsumed waits until the group has committed an offset for the topic, and no record lies at or after its offsets.
func (f fixture) WaitUntilConsumed(group, topic string) {
	f.t.Helper()
	f.must(func(ctx context.Context) error { return f.core.WaitUntilConsumed(ctx, group, topic) })
}

// Offset is the position of a group in a partition. Committed and Lag are -1 if the group has committed nothing for the partition.
type Offset struct {
	Topic               string
	Partition           int32
	Committed, End, Lag int64
}

// Offsets returns the group's positions in the topics that it subscribes to or has offsets of, ordered by topic and partition.
func (f fixture) Offsets(group string) (offsets []Offset) {
	f.t.Helper()
	f.must(func(ctx context.Context) error {
		found, err := f.core.Offsets(ctx, group)
		for _, o := range found {
			offsets = append(offsets, Offset(o))
		}
		return err
	})
	return offsets
}

// DeleteTopic deletes a topic, and waits until no running broker knows the topic.
func (f fixture) DeleteTopic(topic string) {
	f.t.Helper()
	f.must(func(ctx context.Context) error { return f.core.DeleteTopic(ctx, topic) })
}

// Reset prepares shared brokers for the next test. It ends all faults, empties the topics and moves the groups to their ends.
// It keeps the topics, and the records of services such as the registry. It fails the test if a fault has hit no request.
func (f fixture) Reset() {
	f.t.Helper()
	f.must(f.core.Reset)
}

// Expel removes all members from the group, and returns their number. They lose their partitions, and must join again.
func (f fixture) Expel(group string) (members int) {
	f.t.Helper()
	f.must(func(ctx context.Context) (err error) {
		members, err = f.core.Expel(ctx, group)
		return err
	})
	return members
}

// WaitForFaults waits until each fault of requests has hit its number of requests, or one request if it affects all.
func (f fixture) WaitForFaults() {
	f.t.Helper()
	f.must(f.core.WaitForFaults)
}

// ClearFaults ends all faults of requests, and releases the delayed requests.
func (f fixture) ClearFaults() { f.core.Faults().Clear() }

// Report describes the topics, each group's members, lag and verdict, the injected faults, the brokers' warnings and the seed.
func (f fixture) Report() string { return f.core.Report(context.Background()) }
