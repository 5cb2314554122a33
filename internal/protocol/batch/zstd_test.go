// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// withoutDeclaredSize compresses as Java and librdkafka do: the frame does not say how large its content is.
func withoutDeclaredSize(t *testing.T, plain []byte) []byte {
	t.Helper()
	var frame bytes.Buffer
	z := assert.Must(zstd.NewWriter(&frame, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithWindowSize(1<<20)))
	assert.Must(z.Write(plain))
	assert.NoError(t, z.Flush())
	assert.NoError(t, z.Close())

	var h zstd.Header
	assert.NoError(t, h.Decode(frame.Bytes()))
	assert.Equal(t, "the frame declares its size", h.HasFCS, false)
	return frame.Bytes()
}

// logLines returns JSON lines, which compress to sequences of literals and matches as real data does. They repeat within a short
// distance, because the decoder has another way for distant matches, which grows its buffer.
func logLines(r *rand.Rand, size int) []byte {
	var lines []byte
	for len(lines) < size {
		lines = fmt.Appendf(lines, `{"id":%d,"service":"checkout","path":"/shop/items"}`+"\n", len(lines)+r.IntN(9))
	}
	return lines[:size]
}

func TestOnlyTheBoundDecidesWhetherABodyIsTooLarge(t *testing.T) {
	t.Parallel()
	r := seeds.Random(t)
	for range 12 {
		plain := logLines(r, 2+r.IntN(1<<(8+r.IntN(12))))
		size := len(plain)
		forms := map[string][]byte{"zstd without a size": withoutDeclaredSize(t, plain)}
		forms["two zstd frames"] = slices.Concat(withoutDeclaredSize(t, plain[:size/2]), withoutDeclaredSize(t, plain[size/2:]))
		codecOf := map[string]Codec{"zstd without a size": Zstd, "two zstd frames": Zstd}
		for _, codec := range []Codec{Gzip, Snappy, LZ4, Zstd} {
			forms[codec.String()], codecOf[codec.String()] = assert.Must(Compress(codec, DefaultLevel, nil, plain)), codec
		}

		for name, src := range forms {
			for _, bound := range []int{1, 1 + r.IntN(size-1), size - 1, size, size + 1, size + r.IntN(zstdBlockMax)} {
				ahead := []string{"", "ahead"}[r.IntN(2)]
				buf := append(make([]byte, 0, len(ahead)+Capacity(codecOf[name], bound)), ahead...)
				got, err := Decompress(codecOf[name], buf, src, bound)
				switch {
				case bound < size && !errors.Is(err, ErrTooLarge):
					t.Errorf("%s, %d bytes within %d: %v, want ErrTooLarge", name, size, bound, err)
				case bound >= size && (err != nil || string(got) != ahead+string(plain)):
					t.Errorf("%s, %d bytes within %d: %d bytes (%v), want all", name, size, bound, len(got), err)
				case bound >= size && &got[0] != &buf[:1][0]:
					t.Errorf("%s, %d bytes within %d: the result is in a new buffer, want it in the given one", name, size, bound)
				}
			}
		}
	}
}

func TestDamageWithinTheBoundIsCorruption(t *testing.T) {
	t.Parallel()
	plain := logLines(seeds.Random(t), zstdBlockMax+1000)
	src := withoutDeclaredSize(t, plain)

	// A last block that calls itself compressed and has no valid content replaces the empty last block.
	damaged := slices.Concat(src[:len(src)-3], []byte{4<<3 | 2<<1 | 1, 0, 0, 0xff, 0xff, 0xff, 0xff})
	for _, bound := range []int{len(plain), 10 * len(plain)} {
		if _, err := Decompress(Zstd, nil, damaged, bound); !errors.Is(err, ErrCorrupt) {
			t.Errorf("within %d bytes: %v, want ErrCorrupt", bound, err)
		}
	}
}

func TestALargeZstdBatchWithoutADeclaredSizeIsValid(t *testing.T) {
	t.Parallel()
	r := seeds.Random(t)
	value := logLines(r, maxPooled+r.IntN(zstdBlockMax))
	plain := stamped(t, None, func(b *Builder) { b.Append(now, nil, value) }, now+1)
	v := slices.Concat(stamped(t, Zstd, nil, now, now+1)[:HeaderSize], withoutDeclaredSize(t, plain.Records()))

	if _, err := v.CheckRecords(); err != nil {
		t.Errorf("CheckRecords: %v, want no error", err)
	}
	err := v.WithBody(func(body []byte) error {
		assert.Equal(t, "the body is the one that was compressed", bytes.Equal(body, plain.Records()), true)
		return nil
	})
	assert.NoError(t, err)
}
