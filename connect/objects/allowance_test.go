// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/objects/internal/store"
	"gregor/connect/tasktest"
	"gregor/internal/base/descriptors"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

const byHost = "partitioner.class=Field partition.field.name=host "

// memoryStore keeps objects without the flushes of a directory. Like S3, it refuses a name that exists.
type memoryStore struct {
	flakyStore
	// fails, if set, is asked before and after an object is stored.
	fails func() bool
	// requests is how many may run at a time, and each of them takes latency.
	requests int
	latency  time.Duration
	mu       sync.Mutex
}

func (s *memoryStore) MaxRequests() int { return s.requests }

func (s *memoryStore) serve() (done func()) {
	time.Sleep(s.latency)
	s.mu.Lock()
	return s.mu.Unlock
}

func (s *memoryStore) List(_ context.Context, p connect.TopicPartition, dir string, _ int64) (store.Listing, error) {
	defer s.serve()()
	listing := store.Listing{End: math.MaxInt64}
	for _, o := range s.objects {
		if o.Dir == dir && o.TopicPartition == p {
			listing.Objects = append(listing.Objects, o)
		}
	}
	return listing, nil
}

func (s *memoryStore) Put(_ context.Context, o store.Object, content *io.SectionReader) error {
	defer s.serve()()
	exists := slices.ContainsFunc(s.objects, func(other store.Object) bool {
		return other.First == o.First && other.Dir == o.Dir && other.TopicPartition == o.TopicPartition
	})
	if exists || (s.fails != nil && s.fails()) {
		return io.ErrClosedPipe
	}

	o.Modified = time.Now()
	s.objects, s.lines = append(s.objects, o), append(s.lines, strings.Fields(string(assert.Must(io.ReadAll(content))))...)
	if s.fails != nil && s.fails() {
		return io.ErrClosedPipe
	}
	return nil
}

// open returns a task that has the partitions 0 to 3.
func (s *memoryStore) open(t *testing.T, task *tasktest.Task, settings string) *writer {
	plugin := Directory()
	plugin.Sink = func() connect.Sink {
		return sink(func(context.Context, connect.Config, store.Naming) (store.Store, error) { return s, nil })
	}
	w := openWriter(t, task, plugin, config("d", settings))
	w.descriptorLimit, w.maxRequests = descriptors.Unlimited, maxRequests(s, descriptors.Unlimited)
	for partition := range origin.Partition {
		assert.Must(w.Assigned(t.Context(), map[connect.TopicPartition]int64{{Topic: "t", Partition: partition}: -1}))
	}
	return w
}

// ofHosts returns a record for each number, with that number as its host and as its hour.
func ofHosts(numbers []int) (list []connect.Record) {
	for i, n := range numbers {
		list = append(list, connect.Record{
			Topic: "t", Origin: origin, Offset: int64(i), Time: noon.Add(time.Duration(n) * time.Hour),
			Value: connect.Data{Value: map[string]any{"host": strconv.Itoa(n), "id": int64(i)}},
		})
	}
	return list
}

// mixed returns each number below n three times.
func mixed(random *rand.Rand, n int) []int {
	return slices.Concat(random.Perm(n), random.Perm(n), random.Perm(n))
}

func TestMixedValuesGetOneFileEach(t *testing.T) {
	random := seeds.Random(t)
	values := 100 + random.IntN(150)
	for _, settings := range []string{byHost, "partitioner.class=Hourly"} {
		target, task := new(memoryStore), tasktest.New(t)
		latestFirst := append([]int{values - 1}, mixed(random, values)...)
		assert.NoError(t, writeAll(target.open(t, task, settings), ofHosts(latestFirst)))
		assert.Equal(t, "the files with "+settings, len(target.objects), values)
		assert.Equal(t, "the status", task.WaitingFor(), "")
	}
}

func TestStatusNamesTheLimitOfOpenFiles(t *testing.T) {
	for _, c := range []struct {
		settings          string
		hosts, partitions int
		limit             func(*writer, *tasktest.Task)
		open              int
		want              string
	}{
		{"gregor.open.files=5", 6, 2, nil, 10, "a partition may have 5 open files; raise gregor.open.files"},
		{"", 513, 2, nil, 1024, "a task may have 1024 open files; raise gregor.open.files"},
		{"gregor.open.files=1025", 513, 2, nil, 1025, "a task may have 1025 open files; raise gregor.open.files"},
		{"", 9, 1, func(_ *writer, task *tasktest.Task) { task.Memory = 7 * spoolBufferBytes }, 7, "memory for 7 open files; raise gregor.task.memory"},
		{"", 70, 1, func(w *writer, _ *tasktest.Task) { w.descriptorLimit = 4 }, fewOpenFiles, "only 4 file descriptors; raise ulimit -n"},
	} {
		task, now := tasktest.New(t), noon
		w := new(memoryStore).open(t, task, byHost+c.settings)
		w.now = func() time.Time { return now }
		if c.limit != nil {
			c.limit(w, task)
		}

		list := ofHosts(seeds.Random(t).Perm(c.hosts))
		for partition := range c.partitions {
			for i := range list {
				list[i].Origin.Partition = int32(partition)
			}
			assert.NoError(t, w.Write(t.Context(), list))
		}
		assert.Must(w.Flush(t.Context(), false))
		if status := task.WaitingFor(); !strings.Contains(status, c.want) {
			t.Errorf("the status is %q, want %q in it", status, c.want)
		}
		assert.Equal(t, c.want+": the reserved bytes", task.Reserved(), c.open*spoolBufferBytes)
		assert.Equal(t, c.want+": files_completed_early", task.Counter("files_completed_early"), int64(c.hosts*c.partitions-c.open))

		now = now.Add(w.rotation.maxAge)
		assert.Must(w.Flush(t.Context(), false))
		assert.Equal(t, c.want+": the status when the shortage is over", task.WaitingFor(), "")
	}
}

func TestOpenFilesOfAPartitionStayWithinTheirDiskSpace(t *testing.T) {
	random, target, task := seeds.Random(t), new(memoryStore), tasktest.New(t)
	w := target.open(t, task, byHost)
	w.spoolPerPartition = 500 + random.Int64N(500)

	list := ofHosts(mixed(random, 50))
	for i := range list {
		assert.NoError(t, w.Write(t.Context(), list[i:i+1]))
		var spooled int64
		for _, f := range w.files {
			spooled += f.size
		}
		if spooled > w.spoolPerPartition || spooled != w.partitions[origin].spooledBytes {
			t.Fatalf("the files take %d bytes and count as %d, want at most %d", spooled, w.partitions[origin].spooledBytes, w.spoolPerPartition)
		}
	}
	assert.NoError(t, writeAll(w, nil))
	assert.Equal(t, "the stored records", len(target.lines), len(list))
	if status := task.WaitingFor(); !strings.Contains(status, "raise gregor.file.max.bytes") {
		t.Errorf("the status is %q, want the limit in it", status)
	}
}

func TestPastPeriodsDoNotStayOpen(t *testing.T) {
	hours := seeds.Random(t).Perm(fewOpenFiles + 30)
	slices.Sort(hours)
	for extractor, want := range map[string]int{"Record": fewOpenFiles, "Wallclock": 1} {
		task := tasktest.New(t)
		w := new(memoryStore).open(t, task, "partitioner.class=Hourly timestamp.extractor="+extractor)
		for _, r := range ofHosts(hours) {
			w.now = func() time.Time { return r.Time }
			assert.NoError(t, w.Write(t.Context(), []connect.Record{r}))
		}
		assert.Equal(t, "the open files with "+extractor, len(w.files), want)
		assert.Equal(t, "files_completed_early with "+extractor, task.Counter("files_completed_early"), 0)
	}
}

// Each task has other limits, as after an upgrade, and meets the partitions' records in another order. A task
// that was replaced goes on to store its open files, before or after its successor has listed their directories.
func TestExactlyOnceWhateverTheLimitsOfOpenFiles(t *testing.T) {
	for seed := range seeds.All(t, 4, 50) {
		random := rand.New(rand.NewPCG(seed, 0))
		target := &memoryStore{fails: func() bool { return random.IntN(200) == 0 }}
		layout := []string{byHost, "partitioner.class=Hourly "}[seed%2]

		var want []string
		left := make([][]connect.Record, 2)
		for partition := range left {
			left[partition] = ofHosts(mixed(random, fewOpenFiles+random.IntN(20)))
			for i := range left[partition] {
				r := &left[partition][i]
				r.Origin.Partition = int32(partition)
				r.Value.Value.(map[string]any)["id"] = int64(len(want))
				want = append(want, fmt.Sprintf(`{"host":%q,"id":%d}`, r.Value.Value.(map[string]any)["host"], len(want)))
			}
		}

		var replaced *writer
		for tasks := 0; len(left[0])+len(left[1]) > 0; tasks++ {
			if tasks == 300 {
				t.Fatalf("%d tasks have left %d records, want none", tasks, len(left[0])+len(left[1]))
			}
			task := tasktest.New(t)
			task.Memory = spoolBufferBytes * (1 + random.IntN(300))
			w := target.open(t, task, layout+openFilesSetting+"="+[]string{"3", "64", "1024"}[random.IntN(3)])
			if random.IntN(4) == 0 {
				w.descriptorLimit = 4
			}
			replaced = runBeside(t.Context(), w, replaced, left, random)
		}

		slices.Sort(target.lines)
		slices.Sort(want)
		assert.Equal(t, "the stored records", target.lines, want)
	}
}

// runBeside writes until the end, a failure or a rebalance, and removes the committed records from left. It returns w after a rebalance.
func runBeside(ctx context.Context, w, replaced *writer, left [][]connect.Record, random *rand.Rand) *writer {
	unread := slices.Clone(left)
	for isLast := false; !isLast; {
		partition := random.IntN(len(unread))
		n := min(1+random.IntN(60), len(unread[partition]))
		err := w.Write(ctx, unread[partition][:n])
		unread[partition] = unread[partition][n:]
		isLast = len(unread[0])+len(unread[1]) == 0

		if replaced != nil && random.IntN(3) == 0 {
			_, _ = replaced.Flush(ctx, true) // The store refuses the task that comes second.
			replaced.Close()
			replaced = nil
		}
		if err == nil {
			_, err = w.Flush(ctx, isLast)
		}
		for p, offset := range w.Durable() {
			left[p.Partition] = slices.DeleteFunc(slices.Clone(left[p.Partition]), func(r connect.Record) bool { return r.Offset < offset })
		}

		if err != nil {
			break
		}
		if replaced == nil && random.IntN(15) == 0 {
			return w
		}
	}
	w.Close()
	return replaced
}
