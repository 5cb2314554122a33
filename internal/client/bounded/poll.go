// SPDX-License-Identifier: Apache-2.0

package bounded

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Poll is kgo.Client.PollRecords for a client of NewClient, whose own polls would return ErrPostponed. A limit of 0 is no limit.
// The result may be empty before ctx has ended. A partition in it has either records or an error.
func Poll(ctx context.Context, cl *kgo.Client, limit int) kgo.Fetches {
	fetches := cl.PollRecords(ctx, limit)
	if consumerOf(cl).unbounded != nil {
		return fetches // The member of a share group postpones nothing, and may never get a batch that has failed again.
	}

	for i := range fetches {
		topics := fetches[i].Topics
		for j := range topics {
			partitions := topics[j].Partitions
			for k := range partitions {
				partitions[k].Err = errorToReport(partitions[k])
			}
			topics[j].Partitions = slices.DeleteFunc(partitions, isEmpty)
		}
		fetches[i].Topics = slices.DeleteFunc(topics, func(t kgo.FetchTopic) bool { return len(t.Partitions) == 0 })
	}
	return fetches
}

func isEmpty(p kgo.FetchPartition) bool { return p.Err == nil && len(p.Records) == 0 }

// Decode is kgo.ProcessFetchPartition with a decompressor of this package. It returns the offset to fetch next, and either records
// or an error. It returns neither if the first batch with records is postponed.
func Decode(o kgo.ProcessFetchPartitionOpts, p *kmsg.FetchResponseTopicPartition, d kgo.Decompressor) ([]*kgo.Record, int64, error) {
	decoded, next := kgo.ProcessFetchPartition(o, p, d, nil)
	return decoded.Records, next, errorToReport(decoded)
}

// errorToReport leaves out an error that follows records, so that the caller handles those records first.
// The next fetch begins at the batch that has failed, and then fails without records.
func errorToReport(p kgo.FetchPartition) error {
	if len(p.Records) > 0 || errors.Is(p.Err, ErrPostponed) {
		return nil
	}
	return p.Err
}
