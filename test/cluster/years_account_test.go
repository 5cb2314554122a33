// SPDX-License-Identifier: Apache-2.0

//go:build cluster && years && linux && amd64

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the account of what the cluster must contain. The account is built only from
// acknowledgements and from the test's own clock, which is always right.

// topicAccount has the acknowledged and committed records of a topic that were not yet seen to expire.
type topicAccount struct {
	name string
	// retention is 0 for a compacted topic.
	retention  time.Duration
	partitions [][]*kgo.Record
	// deleted has the records that have left partitions, because they are below the log start.
	deleted []*kgo.Record
}

// wallTime returns the simulated time. It has no monotonic reading, because the test's monotonic clock skips no nights.
func wallTime() time.Time { return time.Now().Round(0) }

func ageInDays(t time.Time) float64 { return float64(wallTime().Sub(t)) / float64(oneDay) }

func describeRecord(r *kgo.Record) string {
	return fmt.Sprintf("offset %d of %s-%d, which is %.0f days old", r.Offset, r.Topic, r.Partition, ageInDays(r.Timestamp))
}

func (y *years) createTopic(name string, retention time.Duration, flags string) {
	if retention != oneWeek && retention != 0 {
		flags += fmt.Sprint(" -c retention.ms=", retention.Milliseconds())
	}
	y.run("topic create -p 3 " + flags + " " + name)
	y.accounts[name] = &topicAccount{name: name, retention: retention, partitions: make([][]*kgo.Record, 3)}
}

// enter adds acknowledged records to the account. Only one application at a time writes to a topic.
func (y *years) enter(records []*kgo.Record) {
	for _, r := range records {
		a := y.accounts[r.Topic]
		a.partitions[r.Partition] = append(a.partitions[r.Partition], r)
		y.expectAtReaders(r)
	}
}

// audit reads all topics, and compares them with the account.
func (y *years) audit() {
	for _, name := range slices.Sorted(maps.Keys(y.accounts)) {
		y.compare(y.accounts[name], name)
	}
	y.checkFiles()
	y.checkObjects()
}

// compare requires that a topic has each record of an account whose retention has not ended, at its offset, and no other records.
func (y *years) compare(a *topicAccount, topic string) {
	var stored map[recordPosition]*kgo.Record
	wasRead := y.reach(topic+" is read", func(ctx context.Context) (err error) {
		stored, err = y.readWhole(ctx, topic)
		return err
	})
	if !wasRead {
		return
	}

	for _, records := range a.partitions {
		replacedAt := map[string]time.Time{}
		for _, r := range slices.Backward(records) {
			at := recordPosition{topic, r.Partition, r.Offset}
			got := stored[at]
			delete(stored, at)
			if got != nil && (string(got.Key) != string(r.Key) || string(got.Value) != string(r.Value)) {
				y.find("wrong records in "+topic, "%s: got %.40q, want %.40q", describeRecord(r), got.Value, r.Value)
			}

			if a.retention == 0 {
				y.checkCompacted(topic, r, got != nil, replacedAt[string(r.Key)])
				replacedAt[string(r.Key)] = r.Timestamp
			} else if got == nil && wallTime().Sub(r.Timestamp) < a.retention {
				y.find("records are lost from "+topic, "%s", describeRecord(r))
			}
		}
	}
	for _, r := range stored {
		// A restored topic, or a new leader, may still have records whose expiry the account has seen.
		if a.retention == 0 || wallTime().Sub(r.Timestamp) < a.retention {
			y.find("aborted or repeated records in "+topic, "%s: %.40q", describeRecord(r), r.Value)
		}
	}
}

// checkCompacted judges one record of a compacted topic. replacedAt is zero for the last record of a key.
func (y *years) checkCompacted(topic string, r *kgo.Record, isStored bool, replacedAt time.Time) {
	// A tombstone goes in the second cleaning, and each cleaning waits for segments of a week. A node that is
	// off holds tombstones back for a month, and a backup's copy follows a week later.
	const twoCleanings = 12 * oneWeek
	needlessSince := replacedAt
	if r.Value == nil {
		needlessSince = r.Timestamp.Add(oneDay)
	}

	isNeeded := needlessSince.IsZero() || wallTime().Before(needlessSince)
	switch {
	case isNeeded && !isStored:
		y.find("records are lost from "+topic, "%s", describeRecord(r))
	case !isNeeded && isStored && y.isOverdue(needlessSince, twoCleanings):
		y.find("deleted keys stay in "+topic, "%s", describeRecord(r))
	}
}

// readWhole returns the committed records of a topic.
func (y *years) readWhole(ctx context.Context, topic string) (map[recordPosition]*kgo.Record, error) {
	starts, err := listed(y.admin.ListStartOffsets(ctx, topic))
	if err != nil {
		return nil, err
	}
	ends, err := listed(y.admin.ListEndOffsets(ctx, topic))
	if err != nil {
		return nil, err
	}
	unread := map[int32]int64{}
	for partition, end := range ends[topic] {
		if end.Offset > starts[topic][partition].Offset {
			unread[partition] = end.Offset
		}
	}

	client := y.appClient(kgo.ConsumeTopics(topic), kgo.KeepControlRecords())
	defer client.Close()
	records := map[recordPosition]*kgo.Record{}
	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("the ends %v are not reached: %w", unread, err)
		}
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				records[recordPosition{topic, r.Partition, r.Offset}] = r
			}
			if r.Offset+1 >= unread[r.Partition] {
				delete(unread, r.Partition)
			}
		}
	}
	return records, nil
}

// listed turns the error of any part of a response into the error of the call.
func listed[T interface{ Error() error }](response T, err error) (T, error) {
	if err != nil {
		return response, err
	}
	return response, response.Error()
}

// restoreBackup compares the restored copies of three kinds of topics with the account.
func (y *years) restoreBackup() {
	if len(y.running()) < len(y.nodes) {
		return // A topic with three replicas cannot be created.
	}
	y.operate("backup now")
	y.operate("backup verify")
	for _, topic := range []string{paymentsTopic, archiveTopic, profilesTopic} {
		restored := fmt.Sprint(topic, "-restored-", y.today)
		y.operate("restore --topic " + topic + " --as " + restored + " --config retention.ms=-1")
		y.compare(y.accounts[topic], restored)
		y.deleteTopic(restored)
	}
}
