// SPDX-License-Identifier: Apache-2.0

package table

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
)

var (
	orders   = catalog.Name{Namespace: []string{"kafka"}, Table: "orders"}
	byID     = []schema.Path{{"id"}}
	kafkaRow = schema.Field{Name: "_kafka", Type: schema.StructOf(field("partition", schema.Int), field("offset", schema.Long))}
	// itemFields are those of itemRow.
	itemFields = []schema.Field{field("id", schema.Long), field("name", schema.String), field("at", schema.TimestampTZ), kafkaRow}
)

func field(name string, k schema.Kind) schema.Field {
	return schema.Field{Name: name, Type: schema.Of(k)}
}

func originValue(at Origin) schema.Value {
	return schema.NestedValue([]schema.Value{schema.IntValue(int64(at.Partition)), schema.IntValue(at.Offset)})
}

func itemRow(at Origin, id int64, name string, when time.Time) []schema.Value {
	return []schema.Value{schema.IntValue(id), schema.StringValue(name), schema.IntValue(when.UnixMicro()), originValue(at)}
}

// lake is a store in memory with a catalog and a clock.
type lake struct {
	t       testing.TB
	ctx     context.Context
	store   *objstore.Memory
	catalog *catalog.Directory
	now     time.Time
}

func newLake(t testing.TB) *lake {
	l := &lake{t: t, ctx: t.Context(), store: objstore.NewMemory(), now: time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)}
	l.catalog = catalog.NewDirectory(catalog.InMemory(l.store), l.clock)
	return l
}

func (l *lake) clock() time.Time     { return l.now }
func (l *lake) pass(d time.Duration) { l.now = l.now.Add(d) }
func (l *lake) load() *catalog.Table { return assert.Must(l.catalog.Load(l.ctx, orders)) }

func (l *lake) options(key []schema.Path) Options {
	return Options{Catalog: l.catalog, Name: orders, Topic: "orders", TopicID: "id-1", Key: key, Now: l.clock, Codec: "none"}
}

// items returns the table's rows as "id=name".
func (l *lake) items() string {
	l.t.Helper()
	rows, err := itemsOf(l.ctx, l.load())
	assert.NoError(l.t, err)
	return strings.Join(rows, " ")
}

func itemsOf(ctx context.Context, t *catalog.Table) (rows []string, err error) {
	err = Scan(ctx, t, func(row []schema.Value) error {
		rows = append(rows, fmt.Sprintf("%d=%s", row[0].Int(), row[1].Text()))
		return nil
	})
	slices.Sort(rows)
	return rows, err
}

// task writes items to partition 0, and counts the offsets.
type task struct {
	*Writer
	lake  *lake
	shape *Shape
	next  int64
}

func (l *lake) start(o Options) *task {
	l.t.Helper()
	w, err := Open(l.ctx, o)
	assert.NoError(l.t, err)
	l.t.Cleanup(w.Close)

	offsets := assert.Must(w.Assign(l.ctx, []int32{0}))
	return &task{Writer: w, lake: l, shape: assert.Must(w.Shape(l.ctx, itemFields)), next: offsets[0]}
}

func (k *task) origin() Origin {
	k.next++
	return Origin{0, k.next - 1}
}

func (k *task) put(id int64, name string) *task {
	k.lake.t.Helper()
	at := k.origin()
	assert.NoError(k.lake.t, k.Write(k.lake.ctx, at, k.shape, itemRow(at, id, name, k.lake.now)))
	return k
}

func (k *task) remove(id int64) *task {
	k.lake.t.Helper()
	assert.NoError(k.lake.t, k.Delete(k.lake.ctx, k.origin(), []schema.Value{schema.IntValue(id)}))
	return k
}

func (k *task) save() *task {
	k.lake.t.Helper()
	assert.NoError(k.lake.t, k.Commit(k.lake.ctx))
	return k
}

// tidy does all upkeep that is due.
func (k *task) tidy() {
	k.lake.t.Helper()
	for range 1000 {
		worked, err := k.Upkeep(k.lake.ctx)
		assert.NoError(k.lake.t, err)
		if !worked {
			return
		}
	}
	k.lake.t.Fatal("upkeep does not end")
}

func wantError(t testing.TB, what string, err, want error, words string) {
	t.Helper()
	if !errors.Is(err, want) || !strings.Contains(err.Error(), words) {
		t.Errorf("%s: got %v, want %q with %q", what, err, want, words)
	}
}
