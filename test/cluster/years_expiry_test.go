// SPDX-License-Identifier: Apache-2.0

//go:build cluster && years && linux && amd64

package cluster

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/testing/assert"
)

// This file checks that stored things go when their time has come, and no sooner.

// expirySlack is how late something may go. A node may need several rounds of a periodic job, and has one round in each night.
const expirySlack = 3 * longestNight * oneDay

// segmentSpan is how much newer the last record of a segment can be than the first.
const segmentSpan = oneWeek + longestNight*oneDay

// isOverdue reports whether something must be gone that was last used at a time. A clock that is
// behind delays expiry while it is wrong. What a clock that is ahead has stamped stays longer by the clock's error.
func (y *years) isOverdue(used time.Time, life time.Duration) bool {
	due := used.Add(life + expirySlack)
	for _, c := range y.wrongClocks {
		latestStamp := c.until.Add(max(c.error, 0))
		if c.error > 0 && used.After(c.from.Add(-segmentSpan)) && used.Before(latestStamp) {
			due = slices.MaxFunc([]time.Time{due, latestStamp.Add(life + expirySlack)}, time.Time.Compare)
		} else if due.After(c.from) && due.Before(c.until.Add(expirySlack)) {
			due = c.until.Add(expirySlack)
		}
	}
	return wallTime().After(due)
}

func (y *years) checkExpiry() {
	y.checkLogStarts()
	y.reach("the groups are listed", func(ctx context.Context) error {
		groups, err := y.admin.ListGroups(ctx)
		if err != nil {
			return err
		}
		return y.checkAbandoned("groups", y.abandonedGroups, groups.Groups(), func(name string) (bool, error) {
			offsets, err := listed(y.admin.FetchOffsets(ctx, name))
			if errors.Is(err, kerr.GroupIDNotFound) {
				return false, nil
			}
			return len(offsets) > 0, err
		})
	})
	y.reach("the transactional ids are listed", func(ctx context.Context) error {
		ids, err := y.admin.ListTransactions(ctx, nil, nil)
		if err != nil {
			return err
		}
		return y.checkAbandoned("transactional ids", y.abandonedIDs, ids.TransactionalIDs(), func(name string) (bool, error) {
			described, err := y.admin.DescribeTransactions(ctx, name)
			if err != nil || errors.Is(described[name].Err, kerr.TransactionalIDNotFound) {
				return false, err
			}
			return true, described[name].Err
		})
	})
}

// checkAbandoned judges names that last for a week after their last use. A list can lack a name while its
// coordinator moves, so ask must confirm that the name is gone.
func (y *years) checkAbandoned(kind string, used map[string]time.Time, list []string, ask func(string) (exists bool, _ error)) error {
	for name, at := range used {
		if slices.Contains(list, name) {
			if y.isOverdue(at, oneWeek) {
				y.find("expired "+kind+" stay", "%s was last used %.0f days ago", name, ageInDays(at))
			}
			continue
		}

		exists, err := ask(name)
		switch {
		case err != nil:
			return err
		case exists:
			continue
		case wallTime().Sub(at) < oneWeek:
			y.find(kind+" are lost", "%s was used %.0f days ago", name, ageInDays(at))
		default:
			y.expired[kind]++
		}
		delete(used, name)
	}
	return nil
}

// checkLogStarts removes from the account what the cluster has deleted.
func (y *years) checkLogStarts() {
	y.reach("the log starts are listed", func(ctx context.Context) error {
		starts, err := listed(y.admin.ListStartOffsets(ctx, slices.Collect(maps.Keys(y.accounts))...))
		if err != nil {
			return err
		}
		for topic, a := range y.accounts {
			for partition, start := range starts[topic] {
				if a.retention > 0 {
					y.checkLogStart(a, partition, start.Offset)
				}
			}
		}
		return nil
	})
}

func (y *years) checkLogStart(a *topicAccount, partition int32, start int64) {
	records := a.partitions[partition]
	for ; len(records) > 0 && records[0].Offset < start; records = records[1:] {
		if wallTime().Sub(records[0].Timestamp) < a.retention {
			y.find("records are lost from "+a.name, "the log starts at %d, after %s", start, describeRecord(records[0]))
		} else {
			y.expired[a.name]++
		}
		a.deleted = append(a.deleted, records[0])
	}
	a.partitions[partition] = records

	if len(records) > 0 && y.isOverdue(records[0].Timestamp, a.retention+segmentSpan) {
		y.find("expired records stay in "+a.name, "%s", describeRecord(records[0]))
	}
}

// checkFiles requires that expired records and deleted topics have left the disks of all replicas too.
func (y *years) checkFiles() {
	if y.today < y.returnedOn+int(expirySlack/oneDay) {
		return // The node that was off may still have anything.
	}
	for _, n := range y.running() {
		for _, a := range y.accounts {
			y.checkSegments(n, a)
		}
		for topic, at := range y.deletedTopics {
			if left := assert.Must(filepath.Glob(filepath.Join(n.data, topic+"-*"))); len(left) > 0 && y.isOverdue(at, 0) {
				y.find("deleted topics stay on a disk", "%v, after %.0f days", left, ageInDays(at))
			}
		}
	}
}

func (y *years) checkSegments(n *node, a *topicAccount) {
	firstOffsets := make([]int64, len(a.partitions))
	for partition := range a.partitions {
		files := assert.Must(filepath.Glob(fmt.Sprintf("%s/%s-%d/*.log*", n.data, a.name, partition)))
		if len(files) > 0 {
			base, _, _ := strings.Cut(filepath.Base(files[0]), ".")
			firstOffsets[partition] = assert.Must(strconv.ParseInt(base, 10, 64))
		}
	}

	// A follower deletes only below its leader's start, and its segments may end at other offsets.
	life, records := a.retention+2*segmentSpan, a.deleted
	if a.name == archiveTopic {
		life, records = localRetention+2*segmentSpan, slices.Concat(a.partitions...)
	}
	for _, r := range records {
		if r.Offset >= firstOffsets[r.Partition] && y.isOverdue(r.Timestamp, life) {
			y.find("expired segments of "+a.name+" stay on a disk", "node %d has %s", n.id, describeRecord(r))
			return
		}
	}
}

// checkObjects requires that no object outlives the longest retention, which is that of the audit log. Only the
// store's id and the schemas never change.
func (y *years) checkObjects() {
	const auditRetention = 90 * oneDay
	const longestPointLife = oneWeek + largestClockError*oneDay // A point from a clock that was ahead keeps older objects too.
	var schemas kadm.TopicID
	y.need("the topic of the schemas is found", func(ctx context.Context) error {
		topics, err := listed(y.admin.ListTopics(ctx, "_schemas"))
		schemas = topics["_schemas"].ID
		return err
	})

	seen := map[string]time.Time{}
	y.store.Edit(func(objects map[string][]byte) {
		for key := range objects {
			if !strings.Contains(key, "/store/") && !strings.Contains(key, base64.RawURLEncoding.EncodeToString(schemas[:])) {
				seen[key] = cmp.Or(y.objectsSeen[key], wallTime())
			}
		}
	})
	for key, since := range seen {
		if y.isOverdue(since, auditRetention+segmentSpan+longestPointLife) {
			y.find("expired objects stay in the store", "%s has been there for %.0f days", key, ageInDays(since))
		}
	}
	y.objectsSeen = seen
}

// checkBackupPoints requires that the schedule still takes points, and that old points go.
func (y *years) checkBackupPoints() {
	var status struct {
		Points []struct {
			Number int
			State  string
			Time   time.Time
		}
	}
	if err := json.Unmarshal(y.operate("backup list --json"), &status); err != nil {
		y.find("the backup points are listed", "%v", err)
		return
	}

	hasRecent := false
	for _, point := range status.Points {
		hasRecent = hasRecent || (point.State == "complete" && !y.isOverdue(point.Time, 0))
		if y.isOverdue(point.Time, oneWeek) && !y.hadClockBehind() {
			y.find("expired backup points stay", "point %d is %.0f days old", point.Number, ageInDays(point.Time))
		}
	}
	if !hasRecent && !y.hadClockBehind() {
		y.find("no recent backup point is complete", "%+v", status.Points)
	}
}

// hadClockBehind reports whether recent backup points may show a time that is too early.
func (y *years) hadClockBehind() bool {
	return slices.ContainsFunc(y.wrongClocks, func(c wrongClock) bool { return c.error < 0 && !y.isOverdue(c.until, oneWeek) })
}

func (y *years) deleteTopic(topic string) {
	y.reach("a topic is deleted", func(ctx context.Context) error {
		_, err := y.admin.DeleteTopic(ctx, topic)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		}
		return err
	})
	y.deletedTopics[topic] = wallTime()
}

// checkEverythingExpired keeps a run from passing in which the nodes' clocks stood still, or tiering did nothing.
func (y *years) checkEverythingExpired() {
	for _, kind := range []string{"groups", "transactional ids", ordersTopic, paymentsTopic, archiveTopic, jobsTopic} {
		if y.expired[kind] == 0 {
			y.find("nothing has expired", "%s", kind)
		}
	}
	if y.store.rangeReads.Load() == 0 {
		y.find("tiering", "nothing was read from the store")
	}
}
