// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"bytes"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/pierrec/lz4/v4"
)

func checkAll() Rules {
	r := anyTime
	r.InflateAll = true
	return r
}

func TestEveryTruncatedBodyIsRefused(t *testing.T) {
	t.Parallel()
	for _, codec := range codecs {
		whole := stamped(t, codec, nil, now, now+1, now+2)
		for size := HeaderSize; size < len(whole); size++ {
			if _, _, err := Validate(whole[:size], checkAll()); err == nil {
				t.Errorf("%v: %d of %d bytes are accepted, want an error", codec, size, len(whole))
			}
		}
	}
}

func TestWrongLargestTimestampsAreCorrected(t *testing.T) {
	t.Parallel()
	for _, codec := range codecs {
		for _, c := range []struct {
			header int64
			rules  Rules
		}{{NoTimestamp, anyTime}, {5, anyTime}, {NoTimestamp, checkAll()}, {now, checkAll()}, {now + 99, checkAll()}} {
			v := stamped(t, codec, nil, now, now+9, now+2)
			v.SetMaxTimestamp(c.header, false)
			if got, err := v.CheckRecords(); got != now+9 || err != nil {
				t.Errorf("%v, header %d: CheckRecords = %d (%v), want %d", codec, c.header, got, err, now+9)
			}
			v, _, err := Validate(v, c.rules)
			if err != nil || v.MaxTimestamp() != now+9 || v.CheckCRC() != nil {
				t.Errorf("%v, header %d: Validate fails (%v) or does not store %d with a new checksum", codec, c.header, err, now+9)
			}
		}
	}
}

func TestCheckRecordsOfALargeBody(t *testing.T) {
	t.Parallel()
	v := stamped(t, Zstd, func(b *Builder) { b.Append(now, nil, make([]byte, maxPooled)) }, now+1)
	v.SetMaxTimestamp(NoTimestamp, false)
	if got, err := v.CheckRecords(); got != now+1 || err != nil {
		t.Errorf("CheckRecords = %d (%v), want %d", got, err, now+1)
	}
}

func TestLZ4FramesThatJavaReads(t *testing.T) {
	t.Parallel()
	var frame bytes.Buffer
	z := lz4.NewWriter(&frame)
	z.Apply(lz4.ChecksumOption(true), lz4.BlockChecksumOption(true), lz4.SizeOption(100))
	z.Write(make([]byte, 100))
	z.Close()
	if err := checkLZ4Frame(frame.Bytes()); err != nil {
		t.Errorf("a frame with all optional fields: %v, want no error", err)
	}

	dependent := bytes.Clone(frame.Bytes())
	dependent[4] &^= lz4Independent
	for name, b := range map[string][]byte{"dependent blocks": dependent, "two frames": bytes.Repeat(frame.Bytes(), 2)} {
		if err := checkLZ4Frame(b); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v, want ErrCorrupt", name, err)
		}
	}
}

func TestFewBodiesAreDecompressedAtOnce(t *testing.T) {
	t.Parallel()
	v := stamped(t, Snappy, nil, now)
	var active atomic.Int64
	var wg sync.WaitGroup
	for range 10 * len(slots) {
		wg.Go(func() {
			withBody(v, maxPooled, func([]byte) error {
				if n := active.Add(1); n > int64(len(slots)) {
					t.Errorf("%d bodies are in memory, want at most %d", n, len(slots))
				}
				runtime.Gosched()
				active.Add(-1)
				return nil
			})
		})
	}
	wg.Wait()
}
