// SPDX-License-Identifier: Apache-2.0

package legacy

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// encode uses the encoder of franz-go. The timestamp is 100 more than the offset.
func encode(magic, attributes int8, offset int64, key, value []byte) []byte {
	b := (&kmsg.MessageV0{Offset: offset, Attributes: attributes, Key: key, Value: value}).AppendTo(nil)
	if magic == 1 {
		b = (&kmsg.MessageV1{Offset: offset, Magic: 1, Attributes: attributes, Timestamp: 100 + offset, Key: key, Value: value}).AppendTo(nil)
	}
	return seal(b)
}

func seal(b []byte) []byte {
	binary.BigEndian.PutUint32(b[lengthAt:], uint32(len(b)-batch.LogOverhead))
	binary.BigEndian.PutUint32(b[crcAt:], crc32.ChecksumIEEE(b[magicAt:]))
	return b
}

func wrap(magic, attributes int8, offset int64, inner ...int64) []byte {
	var body []byte
	for _, o := range inner {
		body = append(body, encode(magic, 0, o, nil, []byte("v"))...)
	}
	codec := batch.Attributes(attributes).Codec()
	compressed := assert.Must(batch.Compress(codec, batch.DefaultLevel, nil, body))
	if magic == 0 && codec == batch.LZ4 {
		compressed[6] = 0x1a // Kafka 0.9 writes this checksum.
	}
	return encode(magic, attributes, offset, nil, compressed)
}

func describe(b []byte) (string, error) {
	v, _, err := Next(b)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("%v %d-%d@%d", v.Attributes().Codec(), v.BaseOffset(), v.LastOffset(), v.MaxTimestamp())
	err = v.Each(nil, func(r batch.Record) error {
		text += fmt.Sprintf(" %d@%d=%s", v.BaseOffset()+int64(r.OffsetDelta), v.BaseTimestamp()+r.TimestampDelta, r.Value)
		if r.Value == nil {
			text += "null"
		}
		return nil
	})
	return text, errors.Join(err, v.CheckCRC())
}

func TestConversion(t *testing.T) {
	t.Parallel()
	flipped := encode(1, 0, 7, nil, []byte("v"))
	flipped[len(flipped)-1]++
	nested := assert.Must(batch.Compress(batch.Gzip, 1, nil, wrap(1, 1, 0, 0)))
	for name, c := range map[string]struct {
		message []byte
		want    string
	}{
		"format 0":         {encode(0, 0, 7, nil, []byte("v")), "none 7-7@-1 7@-1=v"},
		"tombstone":        {encode(1, 0, 7, []byte("k"), nil), "none 7-7@107 7@107=null"},
		"empty value":      {encode(1, 0, 7, nil, []byte{}), "none 7-7@107 7@107="},
		"absolute offsets": {wrap(0, 2, 9, 7, 9), "snappy 7-9@-1 7@-1=v 9@-1=v"},
		"lz4 of format 0":  {wrap(0, 3, 7, 7), "lz4 7-7@-1 7@-1=v"},
		"compacted":        {wrap(1, 1, 50, 1, 4), "gzip 47-50@104 47@101=v 50@104=v"},
		"log append time":  {wrap(1, 3|8, 50, 0), "lz4 50-50@150 50@100=v"},
		"damaged":          {flipped, "error: checksum"},
		"descending":       {wrap(1, 1, 50, 4, 1), "error: do not ascend"},
		"negative":         {wrap(1, 1, 1, 0, 4), "error: do not ascend"},
		"moved wrapper":    {wrap(0, 1, 8, 7), "error: offset of a wrapper"},
		"empty wrapper":    {wrap(1, 1, 8), "error: ends early"},
		"nested":           {encode(1, 1, 0, nil, nested), "error: contains another"},
	} {
		got, err := describe(c.message)
		assert.Result(t, name, got, err, c.want)
	}
}

func TestEveryCutIsIncomplete(t *testing.T) {
	t.Parallel()
	whole := encode(0, 0, 7, nil, nil)
	for n := range whole {
		if _, _, err := Next(whole[:n]); !Begins(whole[:n]) || !errors.Is(err, batch.ErrIncomplete) {
			t.Errorf("the first %d bytes give %v, want %v", n, err, batch.ErrIncomplete)
		}
	}
}

func TestOddContentGivesAnErrorOrAReadableBatch(t *testing.T) {
	t.Parallel()
	for _, whole := range [][]byte{encode(1, 0, 7, []byte("k"), []byte("v")), wrap(0, 3, 7, 7)} {
		for at := magicAt; at < len(whole); at++ {
			for _, value := range []byte{0, 1, 5, 0x7f, 0xff} {
				b := slices.Clone(whole)
				b[at] = value
				if _, _, err := Next(seal(b)); err != nil {
					continue
				}
				if _, err := describe(b); err != nil {
					t.Errorf("byte %d set to %d is converted, but cannot be read: %v", at, value, err)
				}
			}
		}
	}
}
