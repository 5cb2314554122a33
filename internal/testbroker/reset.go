// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/config/servicetopic"
	"gregor/internal/protocol/internaltopic"
)

// Reset prepares shared brokers for the next test, while the application stays connected. It ends all faults, empties the topics of
// users, and moves the groups to the end. It does all of that before it returns an [UnusedFaultError], so the next test is not affected.
//
// Deleting the topics and groups would be simpler, but a running consumer needs seconds to notice that.
func (c *Cluster) Reset(ctx context.Context) error {
	unused := c.faults.Finish()
	endTransactions := func(ctx context.Context) error { return c.endTransactions(ctx, time.Now()) }
	for _, step := range []func(context.Context) error{c.heal, endTransactions, c.emptyTopics, c.moveGroups} {
		if err := step(ctx); err != nil {
			return errors.Join(err, unused)
		}
	}
	if unused == nil {
		c.ForgetHistory()
	}
	return unused
}

// heal ends the faults of nodes.
func (c *Cluster) heal(ctx context.Context) error {
	for _, n := range c.nodes {
		n.Resume()
		n.FreeDisk()
	}
	if err := c.StartNodes(ctx, c.nodes); err != nil {
		return err
	}
	return c.Await(ctx)
}

// transactionGrace is the time in which a running application can finish its transaction, before Reset takes it for abandoned.
const transactionGrace = time.Second

// endTransactions aborts the transactions that stay open, because they would hide the next test's records from read_committed.
// It spares those that are newer than began: a busy application can always have one open, and would not survive being fenced.
func (c *Cluster) endTransactions(ctx context.Context, began time.Time) error {
	openStates := []string{"Ongoing", "PrepareCommit", "PrepareAbort"}
	return c.until(ctx, "the open transactions to end", func(ctx context.Context, cl *helperClient) error {
		open, err := cl.admin.ListTransactions(ctx, nil, openStates)
		if err != nil || len(open) == 0 {
			return err
		}
		if time.Since(began) <= transactionGrace {
			return saw("the transactions %q are open", open.TransactionalIDs())
		}

		described, err := cl.admin.DescribeTransactions(ctx, open.TransactionalIDs()...)
		if err != nil {
			return err
		}
		var abandoned []string
		for _, txn := range described.Sorted() {
			if txn.Err != nil {
				return txn.Err
			}
			if txn.StartTimestamp > began.UnixMilli() || !slices.Contains(openStates, txn.State) {
				continue
			}
			abandoned = append(abandoned, txn.TxnID)
			if txn.State == "Ongoing" {
				// A new producer aborts the transaction of the old one, and gets CONCURRENT_TRANSACTIONS meanwhile.
				_, _ = cl.initProducer(ctx, txn.TxnID)
			}
		}
		if len(abandoned) > 0 {
			return saw("the transactions %q are open", abandoned)
		}
		return nil
	})
}

// transactionTimeoutMillis is below any usual transaction.max.timeout.ms.
const transactionTimeoutMillis = 5000

func (cl *helperClient) initProducer(ctx context.Context, transactionalID string) (*kmsg.InitProducerIDResponse, error) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &transactionalID, transactionTimeoutMillis
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	return resp, kerr.ErrorForCode(resp.ErrorCode)
}

// isOfUser tells whether a topic is neither internal nor that of a service, such as the schema registry.
func (cl *helperClient) isOfUser(topic string) bool {
	node := cl.seeds[0].services
	services := servicetopic.Of(node.Settings().Broker(), "")
	return !internaltopic.Is(topic) && services.Kind(topic, node.HasTopic) == servicetopic.None
}

// emptyTopics moves the start of each user's log to its end.
func (c *Cluster) emptyTopics(ctx context.Context) error {
	var ends kadm.Offsets
	err := c.until(ctx, "the offsets of all topics", func(ctx context.Context, cl *helperClient) (err error) {
		ends, err = cl.endsOfFilledLogs(ctx)
		return err
	})
	if err != nil {
		return err
	}

	for _, topic := range slices.Sorted(maps.Keys(ends)) {
		if err := c.emptyTopic(ctx, topic, kadm.Offsets{topic: ends[topic]}); err != nil {
			return err
		}
	}
	return nil
}

// endsOfFilledLogs returns the end offsets of those partitions of users that are not empty.
func (cl *helperClient) endsOfFilledLogs(ctx context.Context) (filled kadm.Offsets, _ error) {
	starts, err := complete(cl.admin.ListStartOffsets(ctx))
	if err != nil {
		return nil, err
	}
	ends, err := complete(cl.admin.ListEndOffsets(ctx))
	if err != nil {
		return nil, err
	}

	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset > starts[end.Topic][end.Partition].Offset && cl.isOfUser(end.Topic) {
			filled.AddOffset(end.Topic, end.Partition, end.Offset, -1)
		}
	})
	return filled, nil
}

// emptiedLogs has the offsets below which Reset has deleted the records. It is safe for concurrent use.
//
// A consumer that is behind reads on from there, as if compaction had removed the records. OFFSET_OUT_OF_RANGE would make it follow
// its auto.offset.reset at some later time, and with "latest" it would skip the records that the next test has written by then.
type emptiedLogs struct {
	mu   sync.Mutex // a leaf that guards ends
	ends map[partitionID]int64
}

func (e *emptiedLogs) note(topicID [16]byte, ends map[int32]kadm.Offset) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for partition, end := range ends {
		e.ends[partitionID{topicID, partition}] = end.At
	}
}

// end returns 0 for a log that no Reset has emptied.
func (e *emptiedLogs) end(topicID [16]byte, partition int32) int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ends[partitionID{topicID, partition}]
}

const cleanupPolicy = "cleanup.policy"

// emptyTopic deletes the records below the ends. A topic that is only compacted refuses that, so it gets another policy meanwhile.
func (c *Cluster) emptyTopic(ctx context.Context, topic string, ends kadm.Offsets) (err error) {
	var view topicView
	err = c.poll(ctx, "the settings of topic "+topic, func(context.Context) (err error) {
		view, err = c.viewTopic(topic)
		return err
	})
	if err != nil {
		return err
	}
	if view.isOnlyCompacted {
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), attemptTimeout)
			defer cancel()
			err = cmp.Or(err, c.setPolicy(ctx, topic, view.ownPolicy))
		}()
		if err := c.setPolicy(ctx, topic, "compact,delete"); err != nil {
			return err
		}
	}

	c.emptied.note(view.id, ends[topic])
	return c.until(ctx, "the deletion of the records of topic "+topic, func(ctx context.Context, cl *helperClient) error {
		resp, err := cl.admin.DeleteRecords(ctx, ends)
		if err != nil {
			return err
		}
		if errors.Is(resp.Error(), kerr.PolicyViolation) {
			if err := admin.CheckUnprotected(ctx, cl.admin, topic); err != nil {
				return finalError{refused("empty the topics", err)}
			}
			if view.isOnlyCompacted {
				return saw("a partition does not have the new %s yet", cleanupPolicy)
			}
		}
		return finalUnlessRetriable(refused("empty topic "+topic, resp.Error()))
	})
}

// setPolicy sets a topic's own cleanup.policy, or removes it for "". It returns when all nodes know of that.
func (c *Cluster) setPolicy(ctx context.Context, topic, policy string) error {
	change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: cleanupPolicy}
	if policy != "" {
		change.Op, change.Value = kadm.SetConfig, &policy
	}

	return c.until(ctx, "the "+cleanupPolicy+" of topic "+topic, func(ctx context.Context, cl *helperClient) error {
		resp, err := cl.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{change}, topic)
		if err != nil {
			return err
		}
		for _, r := range resp {
			if r.Err != nil {
				return finalUnlessRetriable(refused("empty the compacted topic "+topic, withCode(r.Err, r.ErrMessage)))
			}
		}
		if view, err := c.viewTopic(topic); err != nil || view.ownPolicy != policy {
			return saw("not all nodes know of its change")
		}
		return nil
	})
}

// moveGroups moves all groups to the start of the emptied logs.
func (c *Cluster) moveGroups(ctx context.Context) error {
	return c.until(ctx, "the groups to move to the end", func(ctx context.Context, cl *helperClient) error {
		ids, err := cl.groupIDs(ctx)
		if err != nil || len(ids) == 0 {
			return err
		}
		groups, err := admin.GroupsWithLag(ctx, cl.Client, ids)
		if err != nil {
			return err
		}

		var moved []string // A transaction's offsets appear after its commit, so another attempt must see them.
		for _, g := range groups {
			starts, err := startsToCommit(g, cl.isOfUser)
			if err != nil {
				return refused("group "+g.ID, err)
			}
			if len(starts) == 0 {
				continue
			}
			if err := cl.moveGroup(ctx, g, starts); err != nil {
				return refused("move group "+g.ID, err)
			}
			moved = append(moved, g.ID)
		}
		if len(moved) > 0 {
			return saw("the groups %q are not there yet", moved)
		}
		return nil
	})
}

// startsToCommit returns the start of each log outside of which a group has its position. A share group with members has none,
// because nobody may set its offsets, and its next fetch moves them.
func startsToCommit(g *admin.Group, isOfUser func(topic string) bool) (map[client.TopicPartition]int64, error) {
	if g.Err != nil || (g.Type == admin.ShareGroup && len(g.Members) > 0) {
		return nil, g.Err
	}
	starts := map[client.TopicPartition]int64{}
	for _, p := range g.Partitions {
		if p.Start < 0 || p.End < 0 {
			return nil, saw("the leader of %s-%d does not respond", p.Topic, p.Partition)
		}
		isOutside := max(p.Committed, 0) < p.Start || p.Committed > p.End
		if isOutside && isOfUser(p.Topic) {
			starts[p.TopicPartition] = p.Start
		}
	}
	return starts, nil
}

// moveGroup sets a group's offsets. A group with members takes those of an outsider only in a transaction. Expelling the members
// instead would make them process the next test's first records twice: before they have noticed it, and after they have joined again.
func (cl *helperClient) moveGroup(ctx context.Context, g *admin.Group, offsets map[client.TopicPartition]int64) error {
	if len(g.Members) == 0 {
		return admin.SetOffsets(ctx, cl.Client, g.ID, g.Type == admin.ShareGroup, offsets)
	}

	producer, err := cl.initProducer(ctx, helperID)
	if err != nil {
		return err
	}
	id, epoch := producer.ProducerID, producer.ProducerEpoch
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: helperID, ProducerID: id, ProducerEpoch: epoch, Group: g.ID}
	commit := kmsg.TxnOffsetCommitRequest{TransactionalID: helperID, ProducerID: id, ProducerEpoch: epoch, Group: g.ID, Generation: -1}
	end := kmsg.EndTxnRequest{TransactionalID: helperID, ProducerID: id, ProducerEpoch: epoch, Commit: true}
	for tp, offset := range offsets {
		topic, _ := viewOf(cl.seeds[0].services, tp.Topic) // The coordinator refuses a topic that is missing.
		commit.Topics = append(commit.Topics, kmsg.TxnOffsetCommitRequestTopic{
			Topic: tp.Topic, TopicID: topic.id,
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: tp.Partition, Offset: offset, LeaderEpoch: -1}},
		})
	}

	// The error codes need no check, because the caller reads the offsets, and repeats all of this until they are right.
	for _, req := range []kmsg.Request{&add, &commit, &end} {
		if _, err := cl.Request(ctx, req); err != nil {
			return err
		}
	}
	return nil
}
