// SPDX-License-Identifier: Apache-2.0

package record

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/fetch"
	"gregor/internal/protocol/expect"
	"gregor/internal/protocol/extension"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/recordtext"
)

const (
	// maxLookupRecords bounds the memory for decoding one page.
	maxLookupRecords = 4096
	// sampleOffsets at the end of a partition show how the topic's keys are written.
	sampleOffsets = 16
)

// Lookup lets a Search ask the brokers' index for some keys, instead of reading all records.
type Lookup struct {
	Index Index
	Keys  [][]byte
	// Spellings lists the Keys for the user, who must be told if a scan could match further bytes. Otherwise it is empty.
	Spellings string
	// MayLackStart is set if the topic is conditional, and the oldest records of a key's partition have been deleted.
	MayLackStart bool
}

// Index reads the records of one key. FetchKey returns nil if the topic no longer has an index.
type Index interface {
	FetchKey(ctx context.Context, req fetch.Request) (*KeyChunk, error)
}

// KeyChunk has all records of a key in the requested range, except those from From up to To. They are valid until the next fetch.
type KeyChunk struct {
	Chunk
	From, To int64
}

// PlanLookup returns nil if the filter needs a scan: it has no key, the topic has no index, or the key's bytes cannot be derived from
// its text. The result is also nil after an error, because a scan gives the right answer or reports the error. The registry may be nil.
// For a conditional topic, PlanLookup makes the filter take its key literally.
func (l *Log) PlanLookup(ctx context.Context, f *recordtext.Filter, registry *registryclient.Client, ranges []Range) *Lookup {
	if f == nil || !f.MayLookUpKey() || len(ranges) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()

	largest := slices.MaxFunc(ranges, func(a, b Range) int { return cmp.Compare(a.To-a.From, b.To-b.From) })
	req := fetch.ProbeKeys(largest.Partition)
	req.Offset = int64(largest.To) // A leader without an index would otherwise read its oldest batch, perhaps from a store.
	probe, err := l.request(ctx, req)
	if err != nil || probe.Page == nil || !probe.Page.Indexed {
		return nil
	}

	if probe.Page.Conditional {
		f.TakeKeyLiterally(l.Topic)
	}
	forms, complete := f.KeyForms(l.Topic)
	lookup := &Lookup{Index: l, Keys: forms, MayLackStart: probe.Page.Conditional && l.isTrimmed(ctx, forms)}
	if complete {
		return lookup
	}

	if registry != nil && f.KeyFormat == recordtext.Auto {
		_, err := registry.Version(ctx, l.Topic+"-key", registryclient.Latest)
		if !registryclient.IsNotFound(err) {
			return nil
		}
	}
	sample, err := l.Fetch(ctx, largest.Partition, int64(max(largest.From, largest.To-sampleOffsets)), 4<<10)
	if err != nil || slices.ContainsFunc(sample.Records, func(r *kgo.Record) bool { return !f.FoundByForms(r) }) {
		return nil
	}
	lookup.Spellings = recordtext.DescribeForms(forms)
	return lookup
}

// isTrimmed tells whether the partition of one of the keys of a conditional topic begins after offset
// 0. It ignores errors, because the search reports a partition that it needs and cannot read.
func (l *Log) isTrimmed(ctx context.Context, keys [][]byte) bool {
	metadata, err := fetch.Describe(ctx, l.Client, l.Topic)
	if err != nil || len(metadata.Topics[0].Partitions) == 0 {
		return false
	}
	return slices.ContainsFunc(keys, func(key []byte) bool {
		probe, err := l.request(ctx, fetch.ProbeKeys(expect.Partition(key, int32(len(metadata.Topics[0].Partitions)))))
		return err == nil && probe.LogStartOffset > 0
	})
}

// FetchKey implements Index.
func (l *Log) FetchKey(ctx context.Context, req fetch.Request) (*KeyChunk, error) {
	limited, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	req.Committed = l.Committed
	resp, err := l.request(limited, req)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return nil, nil
	}
	if err != nil || resp.Page == nil || !resp.Page.Indexed {
		return nil, err
	}

	chunk, err := l.decode(ctx, resp)
	from, to := resp.Unsearched()
	return &KeyChunk{chunk, from, to}, err
}

// lookUp reads one page for each key. The pages end at different offsets, so only the part that all
// pages cover counts as searched.
//
// A page that reaches lost records fails, although the caller may want only records on this side of
// the loss. Such a key is asked for again after the other keys, whose pages may narrow the range.
// If the page fails again, the next step asks for single records.
func (s *Search) lookUp(ctx context.Context, c *cursor) error {
	from, to := c.from, c.to
	var hits []hit
	for i, keys := 0, slices.Clip(s.Lookup.Keys); i < len(keys); i++ {
		key, othersFollow := keys[i], i < len(s.Lookup.Keys)-1
		query := extension.KeyQuery{Key: key, Backward: !s.Oldest, Limit: int32(c.window), Before: to}
		req := fetch.Request{Partition: c.partition, Offset: from, MaxBytes: int32(min(s.share(), besideBrokerBytes)), Key: &query}
		chunk, err := s.Lookup.Index.FetchKey(ctx, req)
		switch isLost := errors.Is(err, fetch.ErrLostRecords); {
		case isLost && othersFollow:
			keys = append(keys, key)
			continue
		case isLost && c.window > 1:
			c.window = 1
			return nil
		case err != nil:
			return err
		case chunk == nil:
			s.Lookup = nil
			return nil
		case chunk.From >= chunk.To:
		case s.Oldest:
			to = chunk.From
		default:
			from = chunk.To
		}

		s.Bytes += int64(chunk.Bytes)
		for _, r := range chunk.Records {
			if h, isHit := s.examine(r); isHit {
				hits = append(hits, h)
			}
		}
	}

	c.pending = slices.DeleteFunc(hits, func(h hit) bool { return h.offset < from || h.offset >= to })
	slices.SortFunc(c.pending, func(a, b hit) int { return cmp.Compare(a.offset, b.offset) })
	if s.Oldest {
		c.from = to
	} else {
		c.to = from
		slices.Reverse(c.pending)
	}
	c.window = min(c.window*4, maxLookupRecords)
	return nil
}
