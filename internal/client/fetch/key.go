// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
)

// ErrLostRecords means that a read by key cannot give a complete answer. Another attempt does not help.
var ErrLostRecords = errors.New("records that may have this key are damaged or lost; " +
	"gregor consume --key with --scan reads those that remain; see gregor doctor")

// keyWaitMillis is how long a read by key may wait at the leader, for its store or after an election. It never waits for new records.
const keyWaitMillis = 500

// ProbeKeys returns a request that searches nothing. The response's Page tells the topic's setting gregor.keys to a client that has
// only the right to read. A leader without an index may answer with kerr.OffsetOutOfRange instead.
func ProbeKeys(partition int32) Request {
	return Request{Partition: partition, MaxBytes: 1, Key: &extension.KeyQuery{}}
}

func (r Request) pageOf(partition *kmsg.FetchResponseTopicPartition) (*extension.KeyPage, error) {
	page, found, err := extension.FindKeyPage(&partition.UnknownTags)
	switch {
	case r.Key == nil || !found:
		return nil, nil
	case err != nil:
		return nil, errors.Join(ErrIncomplete, err)
	}
	return &page, nil
}

func (r Response) pageAdvances() bool {
	from, to := r.Unsearched()
	return from >= to || from > r.request.Offset || to < r.Page.End
}

// Unsearched returns the part of the requested range that a response with a Page has left for later requests.
func (r Response) Unsearched() (from, to int64) {
	switch backward := r.request.Key.Backward; {
	case backward && r.Page.Done:
		return r.request.Offset, r.request.Offset
	case backward:
		return r.request.Offset, r.Page.Reached
	case r.Page.Done:
		return r.Page.End, r.Page.End
	}
	return r.Page.Reached, r.Page.End
}
