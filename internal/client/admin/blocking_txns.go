// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/internaltopic"
)

// BlockingTxn is the first open transaction of a partition. Consumers with
// isolation.level=read_committed cannot read beyond it.
type BlockingTxn struct {
	Topic        string    `json:"topic"`
	Partition    int32     `json:"partition"`
	StableOffset int64     `json:"stable_offset"`
	Behind       int64     `json:"behind"` // offsets between the last stable offset and the log end
	ID           string    `json:"transactional_id"`
	Producer     int64     `json:"producer_id"`
	Epoch        int16     `json:"producer_epoch"`
	Since        time.Time `json:"since"`
	State        string    `json:"state"` // "hanging": no coordinator knows it, or the user may not describe its id
	// Link is set if the topic is a mirror. The state is then "source": the transaction is one of the link's source.
	Link string `json:"link,omitempty"`
	// Unknown is the reason for the state "unknown". For a partition without a leader, the numbers above are -1.
	Unknown string `json:"unknown,omitempty"`

	open Producer
}

// Name is the transactional id, or else the producer id.
func (h BlockingTxn) Name() string {
	if h.ID != "" {
		return h.ID
	}
	if h.Link != "" {
		return fmt.Sprintf("producer %d of the source of link %s", h.Producer, h.Link)
	}
	return fmt.Sprintf("producer %d", h.Producer)
}

// BlockingTxns returns the blocking transactions of partitions, sorted by topic and partition.
func BlockingTxns(ctx context.Context, a *kadm.Client, set kadm.TopicsSet) ([]BlockingTxn, error) {
	oldest, links, err := oldestOpenTxns(ctx, a, set)
	if err != nil {
		return nil, err
	}
	ids, err := TransactionalIDs(ctx, a, ProducerIDs(oldest))
	if err != nil {
		return nil, err
	}
	coordinated, err := DescribeCoordinated(ctx, a, ids)
	if err != nil {
		return nil, err
	}
	list, err := describeBlocking(ctx, a, oldest, links, coordinated)
	if err != nil {
		return nil, err
	}
	return withoutEnded(ctx, a, list)
}

// describeBlocking calls those transactions hanging that are not coordinated.
func describeBlocking(
	ctx context.Context, a *kadm.Client, oldest []Producer, links map[string]string, coordinated Coordinated,
) ([]BlockingTxn, error) {
	list := []BlockingTxn{}
	if len(oldest) == 0 {
		return list, nil
	}
	var blocked kadm.TopicsSet
	for _, p := range oldest {
		blocked.Add(p.Topic, p.Partition)
	}
	// Other partitions of the same topics may lack a leader.
	ends, endsErr := a.ListEndOffsets(ctx, blocked.Topics()...)

	for _, p := range oldest {
		h := BlockingTxn{
			Topic: p.Topic, Partition: p.Partition, StableOffset: p.CurrentTxnStartOffset,
			Producer: p.ProducerID, Epoch: p.ProducerEpoch, Since: time.UnixMilli(p.LastTimestamp), State: "hanging", open: p,
		}
		end, listed := ends.Lookup(p.Topic, p.Partition)
		if !listed && endsErr != nil {
			return nil, endsErr
		}
		if listed && end.Err == nil {
			h.Behind = end.Offset - h.StableOffset
		}
		h.Link = links[p.Topic]
		if h.Link != "" {
			h.State = "source" // A producer of this cluster may have the same id.
		} else if txn, ok := coordinated.Of(p); ok {
			h.ID = txn.TxnID
			h.State = txn.State
			h.Since = time.UnixMilli(txn.StartTimestamp)
		}
		list = append(list, h)
	}
	return list, nil
}

// oldestOpenTxns returns, for each partition with open transactions, the producer of the first of them. links has
// the links of the topics that are mirrors.
func oldestOpenTxns(ctx context.Context, a *kadm.Client, set kadm.TopicsSet) (oldest []Producer, links map[string]string, _ error) {
	described, err := a.DescribeProducers(ctx, set)
	if err != nil {
		return nil, nil, err
	}
	links = map[string]string{}
	for _, p := range described.SortedPartitions() {
		if p.Err != nil {
			return nil, nil, fmt.Errorf("%s/%d: %w", p.Topic, p.Partition, p.Err)
		}
		if link, ok := strings.CutPrefix(p.ErrMessage, linkstatus.MirrorNote); ok {
			links[p.Topic] = link
		}
		open := slices.DeleteFunc(p.ActiveProducers.Sorted(), func(x Producer) bool { return x.CurrentTxnStartOffset < 0 })
		if len(open) > 0 {
			first := slices.MinFunc(open, func(x, y Producer) int { return cmp.Compare(x.CurrentTxnStartOffset, y.CurrentTxnStartOffset) })
			oldest = append(oldest, first)
		}
	}
	return oldest, links, nil
}

// withoutEnded removes the transactions that no coordinator knows because they have ended in the meantime.
func withoutEnded(ctx context.Context, a *kadm.Client, list []BlockingTxn) ([]BlockingTxn, error) {
	var unknown kadm.TopicsSet
	for _, h := range list {
		if h.ID == "" {
			unknown.Add(h.Topic, h.Partition)
		}
	}
	if len(unknown) == 0 {
		return list, nil
	}
	if err := checkCoordinators(ctx, a); err != nil {
		return nil, err
	}
	producers, err := a.DescribeProducers(ctx, unknown)
	if err != nil {
		return nil, err
	}
	open := list[:0]
	for _, h := range list {
		p := producers[h.Topic].Partitions[h.Partition]
		if p.Err != nil {
			return nil, fmt.Errorf("%s/%d: %w", h.Topic, h.Partition, p.Err)
		}
		now, active := p.ActiveProducers[h.Producer]
		stillOpen := active && now.CurrentTxnStartOffset == h.StableOffset
		if h.ID != "" || stillOpen {
			open = append(open, h)
		}
	}
	return open, nil
}

// checkCoordinators fails while some transactional ids have no coordinator, because their running transactions would
// seem to hang. It passes for a user who may not describe the coordinators' topic.
func checkCoordinators(ctx context.Context, a *kadm.Client) error {
	topics, err := a.ListTopicsWithInternal(ctx, internaltopic.Transactions)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, p := range topics[internaltopic.Transactions].Partitions {
		if p.Leader < 0 {
			return fmt.Errorf("%s-%d has no leader: %w", p.Topic, p.Partition, kerr.CoordinatorNotAvailable)
		}
	}
	return nil
}

// AbortHanging aborts a transaction that no coordinator knows, in its partition.
func (h BlockingTxn) AbortHanging(ctx context.Context, a *kadm.Client) error {
	if h.Link != "" {
		return fmt.Errorf("the topic is a mirror, so this transaction belongs to the source of link %s. End it there, or fail over", h.Link)
	}
	return AbortInPartition(ctx, a, h.open)
}
