// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/epoch"
	"gregor/internal/protocol/batch"
)

func exampleManifest() *Manifest {
	name := func(n int64) meta.ObjectName { return meta.ObjectName{Number: n, Epoch: 2, Nonce: 0xabc} }
	return &Manifest{
		Name: name(7), Point: 3, Start: 5, Epochs: []epoch.Entry{{Epoch: 1, Start: 5}, {Epoch: 2, Start: 12}},
		Entries: []Entry{
			{Name: name(0), Next: 10, DataBytes: 100, Size: 130, Chunks: 1, Checksum: 9, MaxTimestamp: 50, Uploaded: 60},
			{Name: name(10), First: 10, Next: 20, DataBytes: 100, Size: 130, Chunks: 1, MaxTimestamp: -1, Uploaded: 70},
		},
		Pieces:  []Entry{{Name: name(20), First: 20, Next: 21, DataBytes: 70, Size: 100, Chunks: 1}},
		Removed: []Removed{{Name: name(6), Manifest: true, Point: 3}},
	}
}

// checkDamageIsFound changes each byte of an object, and cuts it at each length.
func checkDamageIsFound(t *testing.T, b []byte, decode func([]byte) error) {
	t.Helper()
	for i := range b {
		changed := slices.Clone(b)
		changed[i] ^= 4
		if err := decode(changed); !errors.Is(err, ErrDamaged) {
			t.Errorf("byte %d is changed: got %v, want damage", i, err)
		}
		if err := decode(b[:i]); !errors.Is(err, ErrDamaged) {
			t.Errorf("cut at %d: got %v, want damage", i, err)
		}
	}
	later := slices.Clone(b[:len(b)-checksumBytes])
	later[len(manifestMagic)]++
	if err := decode(seal(later)); !errors.Is(err, ErrNewerFormat) {
		t.Errorf("a later format: got %v, want %v", err, ErrNewerFormat)
	}
}

func TestManifestFormat(t *testing.T) {
	m := exampleManifest()
	b := m.Encode()
	if got, err := DecodeManifest(b, m.Name); err != nil || !reflect.DeepEqual(got, m) {
		t.Fatalf("got %+v and %v, want %+v", got, err, m)
	}
	if _, err := DecodeManifest(b, meta.ObjectName{Number: 8}); !errors.Is(err, ErrDamaged) {
		t.Errorf("under another name: got %v, want damage", err)
	}
	checkDamageIsFound(t, b, func(b []byte) error {
		_, err := DecodeManifest(b, m.Name)
		return err
	})
}

func TestFooterFormat(t *testing.T) {
	f := &Footer{Aborted: []storage.AbortedTxn{{ProducerID: 4, FirstOffset: 1, LastOffset: 2}}}
	for offset := range int64(5) {
		b := batch.NewBuilder(batch.None)
		b.SetBaseOffset(offset)
		b.Append(100-offset, nil, make([]byte, ChunkBytes/2))
		v, err := b.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		f.Add(v)
	}
	b, e := f.Finish(meta.ObjectName{Nonce: 1}, Range{0, 5}, 7)
	if e.Chunks != 3 || e.MaxTimestamp != 100 || f.Find(1) != 0 || f.Find(2) != 1 || f.Find(5) != 3 {
		t.Errorf("got %+v with %+v, want chunks of 2, 2 and 1 batches", e, f.Chunks)
	}
	if got, err := DecodeFooter(b, e); err != nil || !reflect.DeepEqual(got, f) {
		t.Fatalf("got %+v and %v, want %+v", got, err, f)
	}
	if len(AbortedIn(f.Aborted, 2, 3)) != 1 || len(AbortedIn(f.Aborted, 3, 5))+len(AbortedIn(f.Aborted, 0, 1)) != 0 {
		t.Error("the transaction of offsets 1 to 2 must be listed for the reads that overlap it, and for no other")
	}
	checkDamageIsFound(t, b, func(b []byte) error {
		_, err := DecodeFooter(b, e)
		return err
	})
	e.Checksum++
	if _, err := DecodeFooter(b, e); !errors.Is(err, ErrDamaged) {
		t.Errorf("the footer of another object: got %v, want damage", err)
	}
}

func TestNames(t *testing.T) {
	n := meta.ObjectName{Number: 12, Epoch: 3, Nonce: 0xff}
	const file = "00000000000000000012-0000000003-00000000000000ff"
	if got := (Dir{"c", meta.UUID{}, 4}).Data(n); got != "c/AAAAAAAAAAAAAAAAAAAAAA/4/d/"+file || After(11) >= file || After(12) <= file {
		t.Errorf("got %s, want a key that ends with %s", got, file)
	}
	for name, want := range map[string][2]bool{file: {true, true}, file + ".partial": {false, true}, "12-3-ff": {}, "README": {}} {
		if got, whole, ok := ParseName(name); [2]bool{whole, ok} != want || (ok && got != n) {
			t.Errorf("%s: got %v, whole %t, known %t; want %v", name, got, whole, ok, want)
		}
	}
}
