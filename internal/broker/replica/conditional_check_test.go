// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/expect"
	"gregor/internal/testing/assert"
)

func TestConditionalMisuseIsRefusedWithItsReason(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, conditionalTopic)[0]
	plain := w.topic(2, "plain", 1, nil)[0]
	indexed := w.topic(3, "indexed", 1, func(c *TopicConfig) { c.Keys = config.KeysIndexed })[0]
	two := w.topic(4, "two", 2, func(c *TopicConfig) { c.Keys, c.Partitions = config.KeysConditional, 2 })
	right := expect.Partition([]byte("a"), 2)
	wantOutcome(t, "the key's partition", two[right], expecting("a", expect.None), "offset 0")

	for _, c := range []struct {
		name    string
		p       *Partition
		records []byte
		acks    int16
		reason  string
	}{
		{"plain topic", plain, expecting("a", expect.None), -1, "gregor.keys=conditional"},
		{"indexed topic", indexed, expecting("a", expect.None), -1, "gregor.keys=conditional"},
		{"acks", p, expecting("b", expect.None), 1, "acks=all"},
		{"idempotence", p, expecting("c", expect.None, func(b *batch.Builder) { b.SetProducer(-1, -1, -1) }), -1, "idempotent"},
		{"transaction", p, expecting("d", noCondition, func(b *batch.Builder) { b.SetTransactional(true) }), -1, "no transactions"},
		{"partition", two[1-right], expecting("a", expect.None), -1, "murmur2_random"},
		{"partition without a condition", two[1-right], expecting("a", noCondition, withCodec(batch.LZ4)), -1, "murmur2_random"},
		{"future offset", p, expecting("e", 50), -1, "does not exist yet"},
	} {
		t.Run(c.name, func(t *testing.T) {
			end := c.p.LogEnd()
			_, err := c.p.Append(c.records, c.acks, asReader)
			wantCode(t, "the append", err, kerr.InvalidRecord)
			assert.Equal(t, fmt.Sprintf("%v names %q", err, c.reason), strings.Contains(fmt.Sprint(err), c.reason), true)
			assert.Equal(t, "log end", c.p.LogEnd(), end)
		})
	}
}

func TestConditionsNeedTheRightToRead(t *testing.T) {
	t.Parallel()
	_, p := conditionalWorld(t, vfs.NewMem())
	for _, rights := range []ReadRights{nil, mayRead(false)} {
		o := AppendOptions{ExpectedEpoch: NoEpoch, Rights: rights}
		for _, key := range []string{"a", "b"} {
			_, err := p.Append(expecting(key, expect.None), -1, o)
			wantCode(t, "a condition on "+key, err, kerr.TopicAuthorizationFailed)
		}
		_, err := p.Append(expecting("a", noCondition), 1, o)
		assert.NoError(t, err)
	}
}

// The topic's rules alone would leave compressed batches unopened, as with gregor.validate.records=compacted.
func TestConditionsAreCheckedAndRemovedInEveryCodec(t *testing.T) {
	t.Parallel()
	_, p := conditionalWorld(t, vfs.NewMem())
	for codec := range batch.Zstd + 1 {
		key := codec.String()
		wantOutcome(t, key, p, expecting(key, expect.None, withCodec(codec)), fmt.Sprintf("offset %d", codec))
		wantOutcome(t, key, p, expecting(key, expect.None, withCodec(codec)), fmt.Sprintf("conflict with %d", codec))
	}

	for stored := rawLog(t, p); len(stored) > 0; {
		v, rest, err := batch.Next(stored)
		assert.NoError(t, err)
		assert.NoError(t, v.CheckCRC())
		assert.NoError(t, v.Each(nil, func(r batch.Record) error {
			assert.Equal(t, "stored codec", v.Attributes().Codec().String(), string(r.Key))
			assert.Equal(t, "stored headers", r.HeaderCount(), 0)
			return nil
		}))
		stored = rest
	}
}

func TestConditionalBatchesHaveALimitedSize(t *testing.T) {
	t.Parallel()
	_, p := conditionalWorld(t, vfs.NewMem())
	padded := func(size int) []byte {
		return expecting("a", expect.None, withCodec(batch.LZ4), func(b *batch.Builder) { b.Append(1, nil, make([]byte, size)) })
	}
	wantOutcome(t, "above the limit", p, padded(maxConditionalBody), "MESSAGE_TOO_LARGE")
	wantOutcome(t, "below the limit", p, padded(maxConditionalBody-100), "offset 1")
	wantOutcome(t, "after the large batch", p, expecting("a", expect.None), "conflict with 1")
}

func TestAnOrdinaryTopicRefusesConditionHeaders(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, func(*TopicConfig) {})[0]
	wantOutcome(t, "the append", p, expecting("a", 41), "INVALID_RECORD")
}
