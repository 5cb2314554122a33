// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/fetch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// memoryIndex ends its pages at random offsets, and is switched off after some pages.
type memoryIndex struct {
	log    memoryLog
	random *rand.Rand
	pages  int
}

func (m *memoryIndex) FetchKey(_ context.Context, req fetch.Request) (*KeyChunk, error) {
	m.pages--
	if m.pages < 0 {
		return nil, nil
	}

	c := &KeyChunk{From: req.Offset, To: req.Key.Before}
	searched := min(1+m.random.Int64N(50), c.To-c.From)
	if req.Key.Backward {
		c.To -= searched
	} else {
		c.From += searched
	}
	for _, r := range m.log[req.Partition][req.Offset:req.Key.Before] {
		if bytes.Equal(r.Key, req.Key.Key) && (r.Offset < c.From || r.Offset >= c.To) {
			c.Records = append(c.Records, r)
		}
	}
	return c, nil
}

func TestLookupOfSeveralKeysEqualsAScan(t *testing.T) {
	random := seeds.Random(t)
	match := func(r *kgo.Record) bool { return r.Key[0] < 3 }
	for round := range 50 {
		log := make(memoryLog, 1+random.IntN(3))
		ranges := make([]Range, len(log))
		var want, got []int64
		for at := range random.Int64N(500) {
			p := random.Int32N(int32(len(log)))
			r := &kgo.Record{Key: []byte{byte(random.IntN(9))}, Partition: p, Offset: int64(len(log[p])), Timestamp: time.UnixMilli(at)}
			log[p], ranges[p] = append(log[p], r), Range{Partition: p, To: ranges[p].To + 1}
			if match(r) {
				want = append(want, at)
			}
		}

		lookup := &Lookup{Index: &memoryIndex{log, random, random.IntN(300)}, Keys: [][]byte{{0}, {1}, {2}}}
		for len(ranges) > 0 {
			s := Search{Log: log, Lookup: lookup, Oldest: round%2 == 0, Match: match}
			s.Start(ranges, nil)
			for steps := random.IntN(100); steps > 0 && !s.Done(); steps-- {
				if r := assert.Must(s.Step(t.Context())); r != nil {
					got = append(got, r.Timestamp.UnixMilli())
				}
			}
			ranges, _ = s.Rest()
		}
		if round%2 == 1 {
			slices.Reverse(got)
		}
		assert.Equal(t, "the timestamps", got, want)
	}
}

// indexWithLoss has lost records at one offset of its only partition, and fails pages that reach them.
type indexWithLoss struct {
	records []*kgo.Record
	lost    int64
}

func (m indexWithLoss) FetchKey(_ context.Context, req fetch.Request) (*KeyChunk, error) {
	c := &KeyChunk{From: req.Offset, To: req.Key.Before}
	for ; c.From < c.To && len(c.Records) < int(req.Key.Limit); c.To-- {
		if c.To-1 == m.lost {
			return nil, fetch.ErrLostRecords
		}
		if r := m.records[c.To-1]; bytes.Equal(r.Key, req.Key.Key) {
			c.Records = append(c.Records, r)
		}
	}
	return c, nil
}

func TestLookupDeliversTheRecordsOnThisSideOfALoss(t *testing.T) {
	var records []*kgo.Record
	for offset, key := range []byte("k?kakkak") {
		records = append(records, &kgo.Record{Key: []byte{key}, Offset: int64(offset)})
	}
	for _, keys := range []string{"k", "k x", "x k y"} {
		lookup := &Lookup{Index: indexWithLoss{records, 1}, Keys: bytes.Fields([]byte(keys))}
		s := Search{Lookup: lookup, Match: func(*kgo.Record) bool { return true }}
		s.Start([]Range{{To: 8}}, nil)

		var got []int64
		var err error
		for err == nil && !s.Done() {
			var r *kgo.Record
			r, err = s.Step(t.Context())
			if r != nil {
				got = append(got, r.Offset)
			}
		}
		assert.Equal(t, keys+": the offsets", got, []int64{7, 5, 4, 2})
		assert.Equal(t, keys+": the search ends at the loss", errors.Is(err, fetch.ErrLostRecords), true)
	}
}
