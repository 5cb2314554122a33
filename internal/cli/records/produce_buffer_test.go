// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// drawData returns null, or up to most bytes that are all the same letter.
func drawData(random *rand.Rand, most int) []byte {
	if random.IntN(10) == 0 {
		return nil
	}
	return bytes.Repeat([]byte{byte('a' + random.IntN(26))}, random.IntN(most+1))
}

func TestHeldRecordsStayIntactUntilTheirResults(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	type pending struct {
		held, want *kgo.Record
		onResult   func(*kgo.Record, error)
	}
	for most, count := range map[int]int{3: 20 * blockRecords, blockBytes / 8: 1000, 2 * blockBytes: 60} {
		results := 0
		buffer := newRecordBuffer(func(*kgo.Record, error) { results++ })
		var waiting []pending
		finish := func(i int) {
			p := waiting[i]
			assert.Equal(t, "the key and the value at the result", [][]byte{p.held.Key, p.held.Value}, [][]byte{p.want.Key, p.want.Value})
			p.onResult(p.held, nil)
			waiting = slices.Delete(waiting, i, i+1)
		}

		for range count {
			r := &kgo.Record{Key: drawData(random, 3), Value: drawData(random, most)}
			want := cloneRecord(r)
			held, onResult, err := buffer.hold(t.Context(), r)
			assert.NoError(t, err)
			clear(r.Key)
			clear(r.Value)
			waiting = append(waiting, pending{held, want, onResult})
			if len(waiting) == maxBlocks/2 {
				finish(random.IntN(len(waiting)))
			}
		}
		for len(waiting) > 0 {
			finish(0)
		}
		assert.Equal(t, "the results", results, count)
		assert.Equal(t, "the free blocks", len(buffer.free), buffer.blocks-1)
	}
}

func TestAFullBufferWaitsForAResult(t *testing.T) {
	t.Parallel()
	buffer := newRecordBuffer(func(*kgo.Record, error) {})
	r := &kgo.Record{Value: make([]byte, blockBytes)}
	first, onResult, err := buffer.hold(t.Context(), r)
	for i := 1; i < maxBlocks && err == nil; i++ {
		_, _, err = buffer.hold(t.Context(), r)
	}
	assert.NoError(t, err)

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := buffer.hold(ended, r); !errors.Is(err, context.Canceled) {
		t.Fatalf("a full buffer returns %v, want it to wait until its context ends", err)
	}
	onResult(first, nil)
	_, _, err = buffer.hold(t.Context(), r)
	assert.NoError(t, err)
	assert.Equal(t, "the blocks", buffer.blocks, maxBlocks)
}

// The input fills the buffer more than once, and has lines that are longer than the buffer of its reader and than a block.
func TestLinesComeBackAsTheyWereSent(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	b := brokertest.Start(t)
	b.Topic("lines", 1, "max.message.bytes=4000000")

	var input strings.Builder
	for i := range (maxBlocks + 2) * blockRecords {
		most := 40
		if random.IntN(10_000) == 0 {
			most = []int{100_000, 2 * blockBytes}[random.IntN(2)]
		}
		fmt.Fprintf(&input, "%d:%s\n", i, drawData(random, most))
	}
	assert.NoError(t, execute(t, b, Produce, "lines -K :", input.String(), io.Discard))

	var output strings.Builder
	assert.NoError(t, execute(t, b, Consume, `lines -F %k:%v\n`, "", &output))
	if output.String() != input.String() {
		t.Errorf("the output of %d bytes differs from the input of %d", output.Len(), input.Len())
	}
}

func TestHeadersOutliveTheirLine(t *testing.T) {
	t.Parallel()
	const lines = 3000 // They fill the buffer of the reader several times.
	var input strings.Builder
	for i := range lines {
		fmt.Fprintf(&input, `{"value":"","headers":[{"key":"n","value":%d},{"key":"s","value":"%[1]d"}]}`+"\n", i)
	}
	f := inputFormat{maxBytes: 100, lines: true}
	f.useSchemas(nil, nil)
	var headers [][]kgo.RecordHeader
	assert.NoError(t, f.lend(t.Context(), strings.NewReader(input.String()), func(r *kgo.Record) error {
		headers = append(headers, r.Headers)
		return nil
	}))

	assert.Equal(t, "the records", len(headers), lines)
	for i, got := range headers {
		if text, want := string(appendHeaders(nil, got)), fmt.Sprintf("n=%d,s=%[1]d", i); text != want {
			t.Fatalf("line %d has the headers %s, want %s", i, text, want)
		}
	}
}
