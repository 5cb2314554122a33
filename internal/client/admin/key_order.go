// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/config"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
)

// keyWaitTimeout keeps a broker that hangs from using up the time of a command.
const keyWaitTimeout = 5 * time.Second

// OrderedGroups returns those of the groups that keep the order of each key, sorted. After an error
// there may be more of them.
func OrderedGroups(ctx context.Context, to kmsg.Requestor, groups ...string) (ordered []string, _ error) {
	settings, err := GroupSettings(ctx, to, groups...)
	for group, own := range settings {
		if config.OrdersByKey(own[config.ShareOrder]) {
			ordered = append(ordered, group)
		}
	}
	return SortedSet(ordered), err
}

// KeyWaits returns the partitions in which records of a share group wait for their key. It needs
// Describe on the cluster. If some brokers fail, it returns the answers of the others and an error.
func KeyWaits(ctx context.Context, cl *kgo.Client, group string) ([]activity.Share, error) {
	ctx, cancel := context.WithTimeout(ctx, keyWaitTimeout)
	defer cancel()
	cluster, err := kadm.NewClient(cl).BrokerMetadata(ctx)
	if err != nil {
		return nil, err
	}

	shares, failures := make([][]activity.Share, len(cluster.Brokers)), make([]error, len(cluster.Brokers))
	var asking sync.WaitGroup
	for i, b := range cluster.Brokers {
		asking.Go(func() {
			details, err := brokercall.Details.Do(ctx, cl.Broker(int(b.NodeID)), activity.DetailsRequest{ShareGroup: group})
			shares[i], failures[i] = details.Shares, err
		})
	}
	asking.Wait()
	return slices.DeleteFunc(slices.Concat(shares...), func(s activity.Share) bool { return s.KeyWait == nil }), cmp.Or(failures...)
}

// blockerStates has the words for each activity.KeyWait.State.
var blockerStates = map[string]string{
	"held":      "a member has it",
	"delayed":   "it waits for its retry or its scheduled time",
	"archiving": "its dead-letter record is not written yet",
	"available": "it waits for a member",
	"finished":  "its outcome is being stored",
}

// KeyWaitNote says how many records wait for their key, and which record holds back the most. The
// note has no final period, and is "" if no record waits.
func KeyWaitNote(shares []activity.Share) string {
	var worst activity.Share
	var records int64
	var full []string
	for _, s := range shares {
		if s.KeyWait == nil {
			continue
		}

		records += s.KeyWait.Records
		if worst.KeyWait == nil || s.KeyWait.Behind > worst.KeyWait.Behind {
			worst = s
		}
		if s.KeyWait.Full {
			full = append(full, fmt.Sprint(s.Topic, "-", s.Partition))
		}
	}
	if worst.KeyWait == nil {
		return ""
	}

	w := worst.KeyWait
	note := fmt.Sprintf("the order by key holds back at least %s; offset %d of %s-%d holds back the most (%s): %s",
		diagnose.Count(records, "record"), w.Offset, worst.Topic, worst.Partition, diagnose.Number(w.Behind),
		cmp.Or(blockerStates[w.State], w.State))
	if w.Deliveries > 1 {
		note += fmt.Sprintf(", and it was delivered %d times", w.Deliveries)
	}
	if len(full) > 0 {
		note += "; so many records wait in " + diagnose.List(SortedSet(full)) + " that later records of all keys wait too"
	}
	return note
}
