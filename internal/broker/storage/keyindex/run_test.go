// SPDX-License-Identifier: Apache-2.0

package keyindex

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestARunAnswersLikeItsTable(t *testing.T) {
	rng := seeds.Random(t)
	const leaf, inner = 340, 255
	for _, n := range []int64{0, 1, leaf, leaf + 1, rng.Int64N(9000), leaf * inner, leaf*inner + 1, leaf*(inner+1) + 1} {
		table, keys := newTable(0), uint64(1)<<rng.IntN(12)
		hash := func() uint64 { return (1 + rng.Uint64N(keys)) * 0x9e3779b97f4a7c15 }
		for offset := range n {
			table.add(entry{hash(), offset})
		}

		r, f := &run{}, assert.Must(vfs.NewMem().Create("/run"))
		w := newRunWriter(r, f)
		for _, e := range table.sorted() {
			assert.NoError(t, w.add(e))
		}
		assert.NoError(t, w.finish())
		assert.NoError(t, r.check(f))
		if r.size > n*121/10+4*pageBytes {
			t.Errorf("%d entries take %d bytes, want about 12.1 each", n, r.size)
		}

		for range 100 {
			bounds := []int64{max(rng.Int64N(2*n+1)-n, 0), rng.Int64N(2*n + 1)}
			slices.Sort(bounds)
			s := search{Span: Span{bounds[0], bounds[1]}, hash: hash(), backward: rng.IntN(2) == 0, limit: 1 << rng.IntN(11)}
			want, _ := table.find(s)
			assert.Equal(t, fmt.Sprintf("%+v in %d entries", s, n), assert.Must(r.findBelow(f, r.pages()-1, s, nil)), want)
		}
	}
}

const storedRun = DirName + "/00000000000000000000-00000000000000000400-1.keys"

func withStoredRun(t *testing.T) vfs.FS {
	fs := vfs.NewMem()
	assert.NoError(t, fs.MkdirAll("/t-0/"+DirName))
	assert.NoError(t, vfs.WriteFileAtomic(fs, "/t-0/"+storedRun, assert.Must(os.ReadFile("testdata/version1.keys"))))
	return fs
}

func TestVersion1IsRead(t *testing.T) {
	withModel(t, withStoredRun(t), Tuning{}, func(m *model) {
		m.write("a", 400)
		assert.Equal(t, "runs", m.wantReady("a7").Runs, 1)
		assert.Equal(t, "reads of the log", m.reads.Load(), 0)
	})
}

func TestVerifyNoticesEveryChangedByteAndEveryCut(t *testing.T) {
	fs := withStoredRun(t)
	want := func(what string, n int) {
		if runs, damaged, err := Verify(fs, "/t-0"); runs != 1 || len(damaged) != n || err != nil {
			t.Fatalf("%s: Verify returns %d, %v, %v; want %d damaged", what, runs, damaged, err, n)
		}
	}

	f := assert.Must(fs.OpenRW("/t-0/" + storedRun))
	size := assert.Must(f.Size())
	for position := range size {
		damage(fs, f.Name(), position)
		want(fmt.Sprint("byte ", position), 1)
		damage(fs, f.Name(), position)
	}
	want("the whole file", 0)
	for size--; size >= 0; size-- {
		assert.NoError(t, f.Truncate(size))
		want(fmt.Sprint("size ", size), 1)
	}
}
