// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
)

// CommitTierRequest carries a plan.TierCommit.
type CommitTierRequest struct {
	unversioned
	plan.TierCommit
}

// CommitTierResponse has an error or nil for each pointer of the request.
type CommitTierResponse struct {
	unversioned
	Results []error
}

func (*CommitTierRequest) Key() int16                  { return extension.KeyCommitTier }
func (*CommitTierRequest) ResponseKind() kmsg.Response { return &CommitTierResponse{} }
func (*CommitTierResponse) Key() int16                 { return extension.KeyCommitTier }
func (*CommitTierResponse) RequestKind() kmsg.Request  { return &CommitTierRequest{} }

const (
	pointerByAge = 1
	pointerAdopt = 2

	leastPointerChange = 38 // bytes
)

func (q *CommitTierRequest) AppendTo(b []byte) []byte {
	b = binary.AppendVarint(b, int64(q.Broker))
	b = binary.AppendVarint(b, q.BrokerEpoch)
	b = binary.AppendVarint(b, q.Clock)
	b = append(append(b, q.Store[:]...), q.NewStore[:]...)
	b = binary.AppendUvarint(b, uint64(len(q.Pointers)))
	for i := range q.Pointers {
		c := &q.Pointers[i]
		b = binary.AppendUvarint(append(b, c.Topic[:]...), uint64(c.Index))
		b = binary.AppendVarint(b, int64(c.LeaderEpoch))
		b = binary.AppendVarint(b, c.Point)
		var flags byte
		if c.ByAge {
			flags |= pointerByAge
		}
		if c.Adopt {
			flags |= pointerAdopt
		}
		b = append(meta.AppendPointer(b, c.Pointer), flags)
	}
	b = binary.AppendUvarint(b, uint64(len(q.Emptied)))
	for _, id := range q.Emptied {
		b = append(b, id[:]...)
	}
	return b
}

func (q *CommitTierRequest) ReadFrom(b []byte) error {
	r := fields.Reader{B: b}
	q.TierCommit = plan.TierCommit{
		Broker: int32(r.Varint()), BrokerEpoch: r.Varint(), Clock: r.Varint(), Store: r.UUID(), NewStore: r.UUID(),
	}
	for range r.Elements(r.Uvarint(), leastPointerChange) {
		c := plan.PointerChange{
			PartitionID: meta.PartitionID{Topic: r.UUID(), Index: int32(r.UvarintUpTo(math.MaxInt32))},
			LeaderEpoch: int32(r.Varint()), Point: r.Varint(), Pointer: meta.ReadPointer(&r),
		}
		flags := r.UvarintUpTo(pointerByAge | pointerAdopt)
		c.ByAge = flags&pointerByAge != 0
		c.Adopt = flags&pointerAdopt != 0
		q.Pointers = append(q.Pointers, c)
	}
	for range r.Elements(r.Uvarint(), len(meta.UUID{})) {
		q.Emptied = append(q.Emptied, r.UUID())
	}
	if !r.Whole() {
		return errMessage
	}
	return nil
}

func (a *CommitTierResponse) AppendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(a.Results)))
	for _, err := range a.Results {
		code, message := apierror.Answer(err)
		b = fields.AppendBytes(fields.AppendInt16(b, code), *cmp.Or(message, new("")))
	}
	return b
}

func (a *CommitTierResponse) ReadFrom(b []byte) error {
	r := fields.Reader{B: b}
	a.Results = nil
	for range r.Elements(r.Uvarint(), 3) {
		a.Results = append(a.Results, apierror.FromAnswer(r.Int16(), new(r.Text())))
	}
	if !r.Whole() {
		return errMessage
	}
	return nil
}

// CommitTier changes pointers and other metadata about the store. It fills in the broker and its epoch, and returns
// an error or nil for each pointer. After an error of the whole request its outcome is unknown.
func (u *Client) CommitTier(ctx context.Context, c plan.TierCommit) ([]error, error) {
	c.Broker, c.BrokerEpoch = u.cfg.Node, u.epoch.Load()
	resp, err := u.call(ctx, u.others, &CommitTierRequest{TierCommit: c})
	if err != nil {
		return nil, err
	}
	results := resp.(*CommitTierResponse).Results
	if len(results) != len(c.Pointers) {
		return nil, fmt.Errorf("CommitTier: %d answers to %d pointers", len(results), len(c.Pointers))
	}
	return results, nil
}
