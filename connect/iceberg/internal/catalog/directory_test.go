// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

var (
	orders     = Name{Namespace: []string{"kafka"}, Table: "orders"}
	definition = metadata.Definition{
		Schema:     schema.Schema{Fields: []schema.Field{{ID: 1, Name: "id", Type: schema.Of(schema.Long)}}},
		Properties: map[string]string{"write.metadata.previous-versions-max": "1"},
	}
)

func addSnapshot(ctx context.Context, d *Directory, id int64) error {
	t, err := d.Load(ctx, orders)
	if err != nil {
		return err
	}

	s := &metadata.Snapshot{ID: id, SequenceNumber: t.Metadata.LastSequenceNumber + 1}
	_, err = d.Commit(ctx, orders, metadata.Change{Base: t.Metadata, Snapshot: s})
	return err
}

func TestWritersOfOneDirectoryLoseNoCommit(t *testing.T) {
	storage := assert.Must(InDirectory(t.TempDir(), nil))
	d := NewDirectory(storage, time.Now)
	assert.Must(d.Create(t.Context(), orders, definition))
	_, err := d.Create(t.Context(), orders, definition)
	assert.Equal(t, "a second Create is refused", errors.Is(err, ErrExists), true)

	var writers sync.WaitGroup
	for id := range int64(6) {
		writers.Go(func() {
			err := metadata.ErrConflict
			for errors.Is(err, metadata.ErrConflict) {
				err = addSnapshot(t.Context(), NewDirectory(storage, time.Now), id+1)
			}
			assert.Equal(t, "error of a writer", err, nil)
		})
	}
	writers.Wait()

	assert.NoError(t, d.Publish(t.Context(), orders))
	assert.Equal(t, "snapshots", len(assert.Must(d.Load(t.Context(), orders)).Metadata.Snapshots), 6)
	assert.Equal(t, "hint", string(assert.Must(objstore.ReadAll(t.Context(), storage.Store, hintKey("kafka/orders/"), 9))), "7")
	assert.Equal(t, "tables", assert.Must(d.Tables(t.Context(), orders.Namespace)), []string{"orders"})
}

type creatorFunc func(ctx context.Context, key string, content []byte) error

func (f creatorFunc) Create(ctx context.Context, key string, content []byte) error {
	return f(ctx, key, content)
}

func TestRefusals(t *testing.T) {
	ignoring := InMemory(objstore.NewMemory())
	ignoring.Creator = creatorFunc(func(context.Context, string, []byte) error { return nil })
	_, err := NewDirectory(ignoring, time.Now).Create(t.Context(), orders, definition)
	assert.Result(t, "a store that ignores the condition", "", err, "error: no conditional writes")

	foreign := InMemory(objstore.NewMemory())
	assert.NoError(t, foreign.Store.Put(t.Context(), "kafka/orders/metadata/00001-x.metadata.json", strings.NewReader("{}")))
	_, err = NewDirectory(foreign, time.Now).Create(t.Context(), orders, definition)
	assert.Result(t, "a table of another catalog", "", err, "error: another catalog")

	for _, name := range []string{"", ".", "..", "a/b"} {
		_, err = NewDirectory(foreign, time.Now).Load(t.Context(), Name{Table: name})
		assert.Result(t, "the name "+name, "", err, "error: cannot be the name")
	}

	forbidden := assert.Must(InDirectory(t.TempDir(), func(string) error { return fs.ErrPermission }))
	_, err = NewDirectory(forbidden, time.Now).Create(t.Context(), orders, definition)
	assert.Equal(t, "a forbidden directory is refused", errors.Is(err, fs.ErrPermission), true)
}

func TestKeys(t *testing.T) {
	for location, want := range map[string]string{
		"file:///lake/a/b": "a/b", "file:/lake/a": "a", "/lake/a": "a",
		"file:///lake2/a": "error: not below", "file:///lake/../a": "error: not below", "s3://lake/a": "error: not below",
	} {
		got, err := Storage{Root: "file:///lake/"}.Key(location)
		assert.Result(t, location, got, err, want)
	}
}

// losesACommit pauses a writer just before it creates its version, while another one commits and prunes.
func losesACommit(t *testing.T, seed uint64, weaken func(*Directory)) bool {
	ctx, random, now := t.Context(), rand.New(rand.NewPCG(seed, 0)), time.Unix(1e9, 0)
	storage := InMemory(objstore.NewMemory())
	open := func(s Storage) *Directory {
		d := NewDirectory(s, func() time.Time { return now })
		weaken(d)
		return d
	}
	other := open(storage)
	assert.Must(other.Create(ctx, orders, definition))

	pausing := storage
	pausing.Creator = creatorFunc(func(ctx context.Context, key string, content []byte) error {
		for i := range random.Int64N(6) {
			if strings.HasSuffix(key, versionSuffix) {
				assert.NoError(t, addSnapshot(ctx, other, 100+i))
				now = now.Add([]time.Duration{time.Minute, time.Minute, 100 * time.Hour}[random.IntN(3)])
				assert.NoError(t, other.Prune(ctx, orders))
			}
		}
		return storage.Creator.Create(ctx, key, content)
	})

	err := addSnapshot(ctx, open(pausing), 1)
	return err == nil && assert.Must(open(storage).Load(ctx, orders)).Metadata.Snapshot(1) == nil
}

func TestSimulationOfPausedWriters(t *testing.T) {
	for seed := range seeds.All(t, 100, 1) {
		if losesACommit(t, seed, func(*Directory) {}) {
			t.Fatalf("seed %d: a commit that has succeeded is not in the table", seed)
		}
	}

	for rule, weaken := range map[string]func(*Directory){
		"keep young versions":    func(d *Directory) { d.keepFor = 0 },
		"distrust a slow commit": func(d *Directory) { d.giveUpAfter = 1 << 62 },
	} {
		seed := uint64(0)
		for seed < 200 && !losesACommit(t, seed, weaken) {
			seed++
		}
		if seed == 200 {
			t.Errorf("200 runs without the rule %q have lost no commit", rule)
		}
	}
}
