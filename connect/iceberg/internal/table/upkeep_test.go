// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/manifest"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
)

// meter counts what a store is asked to do. Unlike time, that does not depend on the machine's load.
type meter struct {
	objstore.Store
	creator catalog.Creator
	cost
}

// cost has the bytes that are written, and those that are allocated, which follow the work of the processor.
type cost struct{ requests, bytes, allocated int64 }

func allocatedBytes() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

func (m *meter) Put(ctx context.Context, key string, content io.Reader) error {
	b := assert.Must(io.ReadAll(content))
	m.requests, m.bytes = m.requests+1, m.bytes+int64(len(b))
	return m.Store.Put(ctx, key, strings.NewReader(string(b)))
}

func (m *meter) Create(ctx context.Context, key string, content []byte) error {
	m.requests, m.bytes = m.requests+1, m.bytes+int64(len(content))
	return m.creator.Create(ctx, key, content)
}

func (m *meter) Get(ctx context.Context, key string, offset, n int64) (io.ReadCloser, error) {
	m.requests++
	return m.Store.Get(ctx, key, offset, n)
}

// TestManyCommits makes 10,000 commits a minute apart if ICEBERG_COMMITS says so, and otherwise a few hundred.
func TestManyCommits(t *testing.T) {
	commits, interval := 240, 10*time.Minute
	if _, err := fmt.Sscan(os.Getenv("ICEBERG_COMMITS"), &commits); err == nil {
		interval = time.Minute
	}

	for name, key := range map[string][]schema.Path{"appends": nil, "updates": byID} {
		t.Run(name, func(t *testing.T) {
			l, random := newLake(t), rand.New(rand.NewPCG(1, 1))
			storage := catalog.InMemory(l.store)
			m := &meter{Store: l.store, creator: storage.Creator}
			storage.Store, storage.Creator = m, m
			l.catalog = catalog.NewDirectory(storage, l.clock)
			k := l.start(l.options(key))

			var quarters [4]cost
			var durations [4]time.Duration
			mostFiles, mostManifests := 0, 0
			latest := map[int64]bool{}
			for i := range commits {
				began, allocated := time.Now(), allocatedBytes()
				m.cost = quarters[i*4/commits]
				for j := range 10 {
					// Half of the records are new, and the others change any earlier row.
					id := int64(i*5 + j)
					if j >= 5 {
						id = random.Int64N(int64(i+1) * 5)
					}
					k.put(id, "name")
					latest[id] = true
				}
				k.save()

				s := k.Stats()
				mostFiles, mostManifests = max(mostFiles, s.DataFiles+s.DeleteFiles), max(mostManifests, s.Manifests)
				k.tidy()
				l.pass(interval)
				m.allocated += allocatedBytes() - allocated
				quarters[i*4/commits] = m.cost
				durations[i*4/commits] += time.Since(began)
			}

			want := commits * 10
			if key != nil {
				want = len(latest)
			}
			assert.Equal(t, "rows", strings.Count(l.items(), "="), want)
			for i, q := range quarters {
				n := int64(commits / 4)
				t.Logf("quarter %d, for a commit with its upkeep: %.1f requests, %d bytes written, %d allocated, %v",
					i+1, float64(q.requests)/float64(n), q.bytes/n, q.allocated/n, durations[i]/time.Duration(n))
			}
			t.Logf("at most %d live files and %d manifests; at the end %+v", mostFiles, mostManifests, k.Stats())

			// In the first quarter, the lists of snapshots and metadata files are still filling.
			if mostFiles >= 100 || mostManifests >= 100 {
				t.Errorf("%d live files and %d manifests, want under 100", mostFiles, mostManifests)
			}
			early, late := quarters[1], quarters[3]
			if late.requests > early.requests*5/4 || late.bytes > early.bytes*5/4 || late.allocated > early.allocated*3/2 {
				t.Errorf("the last quarter costs %+v, want about as much as the second, %+v", late, early)
			}
		})
	}
}

// TestHowOftenARecordIsWritten counts the rows and deletes that all snapshots add, in tables with tens of full files.
func TestHowOftenARecordIsWritten(t *testing.T) {
	const perCommit = 100
	for name, c := range map[string]struct {
		key  []schema.Path
		most float64
	}{"appends": {nil, 2}, "updates": {byID, 3.8}} {
		l, random := newLake(t), rand.New(rand.NewPCG(1, 1))
		o := l.options(c.key)
		o.FileBytes = 26 << 10
		k := l.start(o)

		written, counted := 0.0, int64(0)
		perRow := func(commits int64) float64 {
			for k.next < commits*perCommit {
				for range perCommit / 2 {
					k.put(k.next, "new").put(random.Int64N(k.next), "changed")
				}
				k.save().tidy()
				l.pass(time.Hour)

				for _, s := range k.table.Metadata.Snapshots {
					if s.SequenceNumber > counted {
						rows, _ := strconv.Atoi(s.Summary["added-records"])
						deletes, _ := strconv.Atoi(s.Summary["added-position-deletes"])
						written, counted = written+float64(rows+deletes), s.SequenceNumber
					}
				}
			}
			return written / float64(k.next)
		}

		few, many := perRow(30), perRow(300)
		t.Logf("%s: %.2f rows and deletes are written for each of 3,000 records, and %.2f for each of 30,000", name, few, many)
		if few < 1.5 || many > c.most {
			t.Errorf("%s: a record is written %.2f and %.2f times, want from 1.5 to %.1f", name, few, many, c.most)
		}
	}
}

func TestUnusedFilesGoAfterThreeDays(t *testing.T) {
	l := newLake(t)
	k := l.start(l.options(byID)).put(1, "a").save().put(1, "b").save()
	k.tidy()
	otherTables := "kafka/orders/data/" + catalog.FileName("another table", l.now, ".parquet")
	l.store.Change(otherTables, func([]byte) []byte { return []byte("rows") })
	dataFiles := func() int {
		return len(slices.DeleteFunc(l.store.Keys(), func(key string) bool { return !strings.Contains(key, "/data/") }))
	}

	l.pass(71 * time.Hour)
	k.tidy()
	assert.Equal(t, "snapshots after 71 hours", k.Stats().Snapshots, 1)
	assert.Equal(t, "files after 71 hours", dataFiles(), 4)

	l.pass(7 * time.Hour)
	k.tidy()
	assert.Equal(t, "files after 78 hours, with that of the other table", dataFiles(), 2)
	assert.Equal(t, "rows", l.items(), "1=b")
}

func TestUpkeepCanBeLeftToOthers(t *testing.T) {
	for name, c := range map[string]struct {
		noUpkeep   bool
		properties map[string]string
		want       string
	}{
		"by default":       {want: "1 files, 2 snapshots"},
		"no upkeep":        {noUpkeep: true, want: "10 files, 10 snapshots"},
		"gc.enabled=false": {properties: map[string]string{"gc.enabled": "false"}, want: "1 files, 11 snapshots"},
		"a longer history": {properties: map[string]string{"history.expire.max-snapshot-age-ms": "86400000"}, want: "1 files, 11 snapshots"},
	} {
		l := newLake(t)
		o := l.options(nil)
		o.NoUpkeep, o.Properties = c.noUpkeep, c.properties
		k := l.start(o)
		for id := range int64(10) {
			k.put(id, "a").save()
		}

		l.pass(3 * time.Hour)
		k.tidy()
		assert.Equal(t, name, fmt.Sprintf("%d files, %d snapshots", k.Stats().DataFiles, k.Stats().Snapshots), c.want)
	}
}

func TestPastPartitionsEndWithOneFileAndFewManifests(t *testing.T) {
	l := newLake(t)
	o := l.options(nil)
	o.PartitionBy, o.Period = schema.Path{"at"}, Hour
	k := l.start(o)
	for id := range int64(90) {
		k.put(id, "a").save().tidy()
		l.pass(20 * time.Minute)
	}

	l.pass(settledAfter)
	k.tidy()
	assert.Equal(t, "files of 30 hours", k.Stats().DataFiles, 30)
	assert.Equal(t, "rows", strings.Count(l.items(), "="), 90)
	if n := k.Stats().Manifests; n > 12 {
		t.Errorf("%d manifests, want at most 12", n)
	}
}

func TestWhichDataFilesAreMerged(t *testing.T) {
	type kind struct{ count, rows, deleted, size int64 }
	for name, c := range map[string]struct {
		files []kind
		want  int
	}{
		"nine of each order": {[]kind{{9, 5, 0, 1}, {9, 50, 0, 1}}, 0},
		"ten of one order":   {[]kind{{9, 5, 0, 1}, {5, 10, 0, 1}, {5, 99, 0, 1}}, 10},
		"large ones":         {[]kind{{20, 5, 0, 500}}, 0},
		"as many as fit":     {[]kind{{10, 5, 0, 300}}, 3},
		"a third is deleted": {[]kind{{1, 90, 29, 5000}, {1, 90, 30, 5000}}, 1},
		"very many":          {[]kind{{500, 1, 0, 1}}, maxInputs},
	} {
		var files []*file
		for _, k := range c.files {
			for range k.count {
				f := &file{content: manifest.Data, rows: k.rows, size: k.size}
				for row := range k.deleted {
					f.deleted.Add(row)
				}
				files = append(files, f)
			}
		}
		assert.Equal(t, name, len(planner{fileBytes: 1000}.chooseData(files)), c.want)
	}
}

func TestWhichSnapshotsExpire(t *testing.T) {
	for name, c := range map[string]struct {
		refs     map[string]metadata.Ref
		keepFrom int64
		want     []int64
	}{
		"those replaced two hours ago": {want: []int64{1, 2, 3}},
		"not a tag":                    {refs: map[string]metadata.Ref{"t": {SnapshotID: 2, Type: "tag"}}, want: []int64{1, 3}},
		"not a branch":                 {refs: map[string]metadata.Ref{"b": {SnapshotID: 2, Type: "branch"}}, want: []int64{3}},
		"not since our last commit":    {keepFrom: 2, want: []int64{1}},
		"not what main keeps": {
			refs: map[string]metadata.Ref{"main": {SnapshotID: 5, MinSnapshotsToKeep: new(3)}}, want: []int64{1, 2},
		},
	} {
		m := &metadata.Metadata{CurrentSnapshotID: 5, Refs: c.refs}
		for i, hour := range []int64{1, 2, 3, 4, 9} {
			s := metadata.Snapshot{ID: int64(i + 1), ParentID: new(int64(i)), TimestampMillis: hour * 3600_000}
			m.Snapshots = append(m.Snapshots, s)
		}
		assert.Equal(t, name, expirable(m, time.Unix(10*3600, 0), 2*time.Hour, c.keepFrom), c.want)
	}
}

func TestRowsDecideWhenTheHistoryHasExpired(t *testing.T) {
	for _, isRolledBack := range []bool{false, true} {
		s := &simulation{lake: newLake(t), isKeyed: true, topic: &simTopic{id: "id-1"}}
		s.start(s.options(byID)).put(1, "a").put(2, "b").save().put(1, "c").save()
		if isRolledBack {
			s.rewrite(func(m *metadata.Metadata) { setHead(m, m.Snapshots[0].ID) })
		}
		engine := s.engine()
		for range 2 {
			assert.NoError(t, s.compact(engine))
		}
		assert.NoError(t, s.expireAll(s.load().Metadata))

		_, err := Open(s.ctx, s.options(byID))
		if !isRolledBack {
			assert.NoError(t, err)
			continue
		}
		wantError(t, "after a rollback", err, ErrRolledBack, "removing its property "+markerProperty)
		s.rewrite(func(m *metadata.Metadata) { delete(m.Properties, markerProperty) })
		s.start(s.options(byID)).put(2, "d").save()
		assert.Equal(t, "rows after accepting it", s.items(), "1=a 2=d")
	}
}

// BenchmarkAppend writes rows of 1 KB in 20 columns, which compress to about a half.
func BenchmarkAppend(b *testing.B) {
	l, random := newLake(b), rand.New(rand.NewPCG(1, 1))
	o := l.options(nil)
	o.Codec, o.SpoolDir = "zstd", b.TempDir()
	k := l.start(o)

	var text []byte
	for len(text) < 4<<20 {
		text = fmt.Appendf(text, "%x ", random.Uint32())
	}
	fields, row := []schema.Field{kafkaRow}, make([]schema.Value, 21)
	for i := range 10 {
		fields = append(fields, field(fmt.Sprint("n", i), schema.Long), field(fmt.Sprint("s", i), schema.String))
	}
	k.shape = assert.Must(k.Shape(l.ctx, fields))

	b.SetBytes(1000)
	b.ReportAllocs()
	origin := make([]schema.Value, 2)
	for b.Loop() {
		at := k.origin()
		origin[0], origin[1] = schema.IntValue(0), schema.IntValue(at.Offset)
		row[0] = schema.NestedValue(origin)
		for i := 1; i < len(row); i += 2 {
			row[i], row[i+1] = schema.IntValue(random.Int64N(1e6)), schema.BytesValue(text[random.IntN(len(text)-92):][:92])
		}
		if err := k.Write(l.ctx, at, k.shape, row); err != nil {
			b.Fatal(err)
		}
	}
}
