// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
	"gregor/connect/objects/internal/store"
	"gregor/connect/tasktest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// renewingTask notes the longest time without a renewal of its timeout.
type renewingTask struct {
	connect.Task
	renewed time.Time
	longest time.Duration
}

func (r *renewingTask) RenewTimeout() {
	r.longest, r.renewed = max(r.longest, time.Since(r.renewed)), time.Now()
}

func TestSlowStoreWithManyDirectories(t *testing.T) {
	random := seeds.Random(t)
	for _, requests := range []int{1, 2 + random.IntN(63)} {
		synctest.Test(t, func(t *testing.T) {
			hosts, target := 100+random.IntN(50), &memoryStore{requests: requests, latency: time.Second}
			w, began := target.open(t, tasktest.New(t), byHost), time.Now()
			task := &renewingTask{Task: w.task, renewed: began}
			w.task = task
			rounds := time.Duration((hosts+requests-1)/requests) * target.latency

			assert.NoError(t, w.Write(t.Context(), ofHosts(mixed(random, hosts))))
			assert.Equal(t, "the time for the listings", time.Since(began), rounds)
			assert.NoError(t, writeAll(w, nil))
			assert.Equal(t, "the time with the uploads", time.Since(began), 2*rounds)
			task.RenewTimeout()
			assert.Equal(t, "the longest time without a renewal", task.longest, target.latency)
			assert.Equal(t, "the files", len(target.objects), hosts)
		})
	}
}

// refusingStore does not store the file that begins at one offset.
type refusingStore struct {
	store.Store
	first int64
}

func (s refusingStore) Put(ctx context.Context, o store.Object, content *io.SectionReader) error {
	if o.First == s.first {
		return io.ErrClosedPipe
	}
	return s.Store.Put(ctx, o, content)
}

func TestOneFailedUploadAmongManyHoldsBackTheOffset(t *testing.T) {
	random := seeds.Random(t)
	target := &memoryStore{requests: 2 + random.IntN(20)}
	list, refused := ofHosts(mixed(random, 40)), random.Int64N(40)

	w := target.open(t, tasktest.New(t), byHost)
	w.target = refusingStore{w.target, refused}
	if err := writeAll(w, list); !errors.Is(err, io.ErrClosedPipe) {
		t.Fatalf("got %v, want the error of the store", err)
	}
	assert.Equal(t, "the durable offset", w.Durable()[origin], refused)

	assert.NoError(t, writeAll(target.open(t, tasktest.New(t), byHost), list[refused:]))
	slices.Sort(target.lines)
	assert.Equal(t, "the stored records", len(target.lines), len(list))
	assert.Equal(t, "the different records", len(slices.Compact(target.lines)), len(list))
}

func TestDirectoriesAreListedAheadFromTheirFirstRecord(t *testing.T) {
	w := new(memoryStore).open(t, tasktest.New(t), byHost)
	p := w.partitions[origin]
	p.directory([]byte("t/host=known"))

	// A null is also looked for in the directory of the text "null".
	list := records(t, `{"host":"a"}`, `{"host":"known"}`, `{"host":[]}`, `null`, `{}`, `{"host":"null"}`, `{"host":"a"}`)
	want := []visit{{p, "t/host=a", 0}, {p, "t/host=null", 4}, {p, "t/host=" + noValue, 4}}
	if got := w.firstVisits(list, noon); !slices.Equal(got, want) {
		t.Errorf("the visits are %v, want %v", got, want)
	}
}
