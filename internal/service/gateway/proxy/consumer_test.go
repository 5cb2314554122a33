// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

// A position decides what a commit skips, so it may pass only records that a response has had.
func TestPositionsPassOnlyDeliveredRecords(t *testing.T) {
	first, second := partition{"t", 0}, partition{"t", 1}
	for _, c := range []struct {
		what      string
		maxBytes  int
		meanwhile func(*consumer)
		want      offsets
	}{
		{"all records", 30, func(*consumer) {}, offsets{first: 6, second: 21}},
		{"a limit", 29, func(*consumer) {}, offsets{first: 6, second: 20}},
		{"a limit below one record", 0, func(*consumer) {}, offsets{first: 5, second: 20}},
		{"a lost partition", 30, func(c *consumer) { c.lose(t.Context(), nil, map[string][]int32{"t": {0}}) }, offsets{second: 21}},
		{"a seek", 30, func(c *consumer) { assert.NoError(t, c.seek(offsets{first: 1})) }, offsets{first: 1, second: 21}},
		{"a refused seek", 0, func(c *consumer) { _ = c.seek(offsets{second: 1, {"u", 0}: 1}) }, offsets{first: 5, second: 20}},
	} {
		value := make([]byte, 10)
		reader := &consumer{positions: offsets{first: 4, second: 20}, revoked: offsets{}, fetched: []*kgo.Record{
			{Topic: "t", Offset: 4, Value: value}, {Topic: "t", Offset: 5, Value: value}, {Topic: "t", Partition: 1, Offset: 20, Value: value},
		}}

		records := reader.head(c.maxBytes)
		c.meanwhile(reader)
		reader.advance(records)
		assert.Equal(t, "the positions with "+c.what, reader.currentPositions(), c.want)
	}
}

func TestAPartitionThatComesBackIsResumed(t *testing.T) {
	p := partition{"t", 0}
	for _, c := range []struct {
		what         string
		meanwhile    func(*consumer)
		stored, want int64
	}{
		{"nothing", func(*consumer) {}, 4, 9},
		{"the commit of another member", func(*consumer) {}, 6, 6},
		{"a new topic of the same name", func(c *consumer) { c.dropPositions("t", nil) }, 4, 4},
		{"no automatic commits", func(c *consumer) { c.autoCommit = false }, 4, 4},
	} {
		reader := &consumer{positions: offsets{p: 9}, revoked: offsets{}, stored: offsets{p: 4}}
		reader.autoCommit = true
		reader.lose(t.Context(), nil, map[string][]int32{"t": {0}})
		c.meanwhile(reader)

		starts := offsets{p: c.stored}
		reader.resume(starts, offsets{p: c.stored})
		assert.Equal(t, "the start after "+c.what, starts[p], c.want)
	}
}
