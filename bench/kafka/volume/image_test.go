// SPDX-License-Identifier: Apache-2.0

package volume

import (
	"bytes"
	"math"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gregor/internal/testing/seeds"
)

func testImage(p Profile, chunks int) *image {
	c := &content{
		limit: chunks, chunks: map[int64][]byte{},
		zeroed: func() []byte { return make([]byte, chunkBytes) }, release: func([]byte) {},
	}
	return newImage(p, c, func(due time.Time) { time.Sleep(time.Until(due)) })
}

func TestLimits(t *testing.T) {
	base, fast := Profiles[0], Profiles[1]
	fewOperations := base
	fewOperations.OperationsPerSecond = 100

	for name, c := range map[string]struct {
		profile                      Profile
		readers, writers, each, size int
		want                         float64 // These are seconds.
	}{
		"one write at a time":             {base, 0, 1, 100, 4096, 0.1},
		"one read at a time":              {base, 1, 0, 100, 4096, 0.06},
		"latencies overlap":               {base, 0, 2, 100, 4096, 0.1},
		"operations":                      {base, 0, 30, 100, 4096, 0.95},
		"reads and writes share them":     {base, 15, 15, 100, 4096, 0.95},
		"bytes":                           {base, 0, 5, 100, 250_000, 0.95},
		"reads and writes share bytes":    {base, 3, 2, 100, 250_000, 0.95},
		"a large request counts as two":   {fewOperations, 0, 1, 50, operationBytes + 1, 0.95},
		"operations of the faster volume": {fast, 0, 120, 100, 4096, 0.95},
		"bytes of the faster volume":      {fast, 0, 20, 100, 250_000, 0.95},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := testImage(c.profile, 2)
			m.Write(nil, &fuse.WriteIn{}, []byte{1})
			time.Sleep(time.Hour) // No more than Burst is saved up.

			start := time.Now()
			var clients sync.WaitGroup
			for i := range c.readers + c.writers {
				clients.Go(func() {
					buffer := make([]byte, c.size)
					for range c.each {
						if i < c.readers {
							m.Read(nil, &fuse.ReadIn{Size: uint32(c.size)}, buffer)
						} else {
							m.Write(nil, &fuse.WriteIn{}, buffer)
						}
					}
				})
			}
			clients.Wait()

			if got := time.Since(start).Seconds(); math.Abs(got-c.want) > 0.002 {
				t.Errorf("%s: the requests have taken %g s, want %g", name, got, c.want)
			}
		})
	}
}

func TestImageKeepsItsContent(t *testing.T) {
	random := seeds.Random(t)
	synctest.Test(t, func(t *testing.T) {
		const chunks = 5
		m, want := testImage(Profiles[0], chunks), make([]byte, chunks*chunkBytes)
		for step := range 200 {
			offset := random.IntN(len(want))
			part := want[offset:][:random.IntN(len(want)-offset)]
			if random.IntN(2) == 0 {
				clear(part)
				m.Fallocate(nil, &fuse.FallocateIn{Offset: uint64(offset), Length: uint64(len(part))})
			} else {
				copy(part, bytes.Repeat([]byte{byte(step), 1, 2, 3, 4, 5, 6}, len(part)/7+1))
				m.Write(nil, &fuse.WriteIn{Offset: uint64(offset)}, part)
			}

			from := random.IntN(len(want))
			buffer := bytes.Repeat([]byte{0xff}, len(want)-from)
			result, _ := m.Read(nil, &fuse.ReadIn{Offset: uint64(from), Size: uint32(len(buffer))}, buffer)
			if got, _ := result.Bytes(nil); !bytes.Equal(got, want[from:]) {
				t.Fatalf("step %d: the bytes from %d on are not those that were written", step, from)
			}
		}
	})
}

func TestMemoryIsLimitedAndDiscardedChunksAreUsedAgain(t *testing.T) {
	m := newImage(Profiles[0], newContent(chunkBytes), func(time.Time) {})
	for chunk := range uint64(600) { // These are more than are prepared ahead.
		offset := chunk * chunkBytes
		if _, status := m.Write(nil, &fuse.WriteIn{Offset: offset + chunk%2}, []byte{7}); !status.Ok() {
			t.Fatalf("write to chunk %d: %v, want success", chunk, status)
		}
		got := make([]byte, 2)
		m.content.read(got, int64(offset))
		if got[0]+got[1] != 7 {
			t.Fatalf("chunk %d begins with %v, want a 7 and a 0", chunk, got)
		}

		if chunk == 0 {
			if _, status := m.Write(nil, &fuse.WriteIn{Offset: chunkBytes}, []byte{7}); status != fuse.Status(syscall.ENOSPC) {
				t.Fatalf("write beyond the memory: %v, want ENOSPC", status)
			}
		}
		m.Fallocate(nil, &fuse.FallocateIn{Offset: offset, Length: chunkBytes})
	}
}

func TestParseCounts(t *testing.T) {
	got, err := parseCounts("      10       1      80      5      20       2     400      9       0      7     14\n")
	if want := (Counts{Reads: 10, Writes: 20, BytesRead: 80 * 512, BytesWritten: 400 * 512}); err != nil || got != want {
		t.Errorf("counts = %+v, %v, want %+v", got, err, want)
	}
}
