// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"encoding/binary"
	"errors"
	"reflect"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
)

// The targets add the mark and the checksum, which a fuzzer would not find.

func unsealed(b []byte) []byte { return b[len(manifestMagic)+1 : len(b)-checksumBytes] }

// FuzzManifest checks that a manifest is damaged, or has sizes and offsets that readers can rely on and is written the same.
func FuzzManifest(f *testing.F) {
	name := exampleManifest().Name
	f.Add(unsealed(exampleManifest().Encode()))
	f.Add(unsealed((&Manifest{Name: name}).Encode()))

	f.Fuzz(func(t *testing.T, content []byte) {
		m, err := DecodeManifest(seal(append(begin(manifestMagic), content...)), name)
		if err != nil {
			if !errors.Is(err, ErrDamaged) {
				t.Fatalf("got %v, want damage", err)
			}
			return
		}

		for _, entries := range [][]Entry{m.Entries, m.Pieces} {
			for i, e := range entries {
				if e.DataBytes < 0 || e.Size <= e.DataBytes || e.Chunks < 0 || e.First < 0 || e.Next <= e.First {
					t.Fatalf("the entry %+v is accepted", e)
				}
				if found := Above(entries, e.First); len(found) != len(entries)-i {
					t.Fatalf("offset %d is not found in its entry", e.First)
				}
			}
		}
		if again, err := DecodeManifest(m.Encode(), name); err != nil || !reflect.DeepEqual(again, m) {
			t.Fatalf("%+v is read back as %+v, %v", m, again, err)
		}
	})
}

// FuzzFooter checks that a footer is damaged, or has chunks that divide its object and in which Find finds each offset.
func FuzzFooter(f *testing.F) {
	example := &Footer{
		Chunks:  []Chunk{{Next: 2, Size: 100}, {First: 2, Next: 5, Position: 100, Size: 70, MaxTimestamp: 9}},
		Aborted: []storage.AbortedTxn{{ProducerID: 4, FirstOffset: 1, LastOffset: 2}},
	}
	b, _ := example.Finish(meta.ObjectName{}, Range{0, 5}, 7)
	f.Add(unsealed(b))

	f.Fuzz(func(t *testing.T, content []byte) {
		if len(content) < 8 {
			return
		}
		b := append(begin(footerMagic), content...)
		chunks, _ := binary.Uvarint(content)
		e := Entry{DataBytes: int64(binary.BigEndian.Uint64(content[len(content)-8:])), Chunks: int(chunks), Checksum: Checksum(0, b)}
		footer, err := DecodeFooter(seal(b), e)
		if err != nil {
			if !errors.Is(err, ErrDamaged) {
				t.Fatalf("got %v, want damage", err)
			}
			return
		}

		for i, c := range footer.Chunks {
			if c.Position < 0 || c.Size > e.DataBytes-c.Position {
				t.Fatalf("the chunk %+v is not within %d bytes", c, e.DataBytes)
			}
			if found := footer.Find(c.First); found != i {
				t.Fatalf("offset %d is found in chunk %d of %+v, want %d", c.First, found, footer.Chunks, i)
			}
		}
		written, entry := footer.Finish(meta.ObjectName{}, Range{}, 0)
		if again, err := DecodeFooter(written, entry); err != nil || !reflect.DeepEqual(again, footer) {
			t.Fatalf("%+v is read back as %+v, %v", footer, again, err)
		}
	})
}
