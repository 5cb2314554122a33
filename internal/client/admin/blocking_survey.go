// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// unknownState is the state of an entry of SurveyBlockingTxns that lacks facts.
const unknownState = "unknown"

// SurveyBlockingTxns is BlockingTxns for a reader. Instead of failing, it gives the state "unknown" to each partition without a
// leader, and to each transaction whose coordinator may be one without a leader. Nothing may be aborted on its word.
func SurveyBlockingTxns(ctx context.Context, a *kadm.Client, set kadm.TopicsSet) ([]BlockingTxn, error) {
	list := []BlockingTxn{}
	if len(set) == 0 {
		return list, nil
	}
	topics, err := a.ListTopicsWithInternal(ctx, set.Topics()...)
	if err != nil {
		return nil, err
	}

	var led kadm.TopicsSet
	set.Each(func(topic string, partition int32) {
		if topics[topic].Partitions[partition].Leader >= 0 {
			led.Add(topic, partition)
			return
		}
		list = append(list, BlockingTxn{
			Topic: topic, Partition: partition, StableOffset: -1, Behind: -1, Producer: -1, Epoch: -1,
			State: unknownState, Unknown: "the partition has no leader",
		})
	})

	if len(led) > 0 {
		found, err := surveyLed(ctx, a, led)
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	slices.SortFunc(list, func(x, y BlockingTxn) int {
		return cmp.Or(cmp.Compare(x.Topic, y.Topic), cmp.Compare(x.Partition, y.Partition))
	})
	return list, nil
}

func surveyLed(ctx context.Context, a *kadm.Client, set kadm.TopicsSet) ([]BlockingTxn, error) {
	if err := checkCoordinators(ctx, a); !errors.Is(err, kerr.CoordinatorNotAvailable) {
		return BlockingTxns(ctx, a, set)
	}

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
	for i, h := range list {
		if h.ID == "" && h.Link == "" {
			list[i].State, list[i].Unknown = unknownState, "a coordinator has no leader"
		}
	}
	return list, err
}
