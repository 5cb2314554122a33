// SPDX-License-Identifier: Apache-2.0

package share

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
)

var testKey = Key{"g", [16]byte{1}, 1}

// rig runs a shard as the runtime does, with a slice as its log.
type rig struct {
	t     *testing.T
	s     *Shard
	now   time.Time
	log   []coord.Record
	start int // below it the log is pruned
}

func newRig(t *testing.T) *rig {
	records := []meta.Record{meta.TopicRecord{Name: "jobs", ID: testKey.Topic}}
	for i := range int32(3) {
		p := meta.Partition{Replicas: []int32{1}, Dirs: make([]meta.UUID, 1), ISR: []int32{1}, Leader: 1}
		records = append(records, meta.PartitionRecord{Topic: testKey.Topic, Index: i, Partition: p})
	}
	img, _, err := meta.Empty().With(records)
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{
		t: t, now: time.UnixMilli(1e12),
		s: New(Config{UpdatesPerSnapshot: 7, PruneInterval: 20 * time.Second, ColdInterval: 30 * time.Second}),
	}
	r.s.MetadataLoaded(img)
	r.s.Loaded(r.now)
	return r
}

func (r *rig) replay(s *Shard, from int) {
	for i := from; i < len(r.log); i++ {
		if err := s.Replay(int64(i), r.log[i]); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *rig) execute(res coord.Result) {
	r.log = append(r.log, res.Records...)
	r.replay(r.s, len(r.log)-len(res.Records))
	for _, e := range res.Effects {
		r.start = int(e.(Prune).Before)
	}
}

// do runs an operation by way of its request and response.
func (r *rig) do(kind Kind, k Key, state State) Outcome {
	return Outcomes(Serve(Request([]Op{{kind, k, state}}), func(ops []Op) []Outcome {
		res := r.s.Do(r.now, ops[0])
		if res.Err != nil {
			return []Outcome{{Err: res.Err}}
		}
		r.execute(res)
		return []Outcome{{State: res.Reply.(State)}}
	}))[0]
}

func (r *rig) pass(d time.Duration) {
	end := r.now.Add(d)
	for !r.s.Next().After(end) {
		r.now = r.s.Next()
		r.execute(r.s.Tick(r.now))
	}
	r.now = end
}

func TestEpochsAndInvalidOperations(t *testing.T) {
	r := newRig(t)
	scattered := make([]Batch, MaxBatches)
	for i := range scattered {
		scattered[i] = Batch{int64(10 + 2*i), int64(10 + 2*i), 2, 1}
	}
	for i, c := range []struct {
		kind  Kind
		state State
		err   error
		start int64 // afterwards
	}{
		{Read, State{}, kerr.InvalidRequest, -1},
		{Write, State{}, kerr.InvalidRequest, -1},
		{Initialize, State{Start: -2}, kerr.InvalidRequest, -1},
		{Initialize, State{StateEpoch: 2, Start: -1}, nil, -1},
		{Read, State{LeaderEpoch: 3}, nil, -1},
		{Read, State{LeaderEpoch: 2}, kerr.FencedLeaderEpoch, -1},
		{Write, State{StateEpoch: 9, LeaderEpoch: 9, Start: 4}, nil, 4}, // raises no epoch
		{Write, State{StateEpoch: 2, LeaderEpoch: 3, Start: 1}, nil, 4},
		{Write, State{StateEpoch: 2, LeaderEpoch: 2, Start: 5}, kerr.FencedLeaderEpoch, 4},
		{Write, State{StateEpoch: 2, LeaderEpoch: 3, Batches: []Batch{{First: 5, Last: 4}}}, kerr.InvalidRequest, 4},
		{Write, State{StateEpoch: 2, LeaderEpoch: 3, Batches: []Batch{{Last: math.MaxInt64}}}, kerr.InvalidRequest, 4},
		{Write, State{StateEpoch: 2, LeaderEpoch: 3, Batches: scattered}, nil, 4},
		{Write, State{StateEpoch: 2, LeaderEpoch: 3, Batches: []Batch{{5, 5, 2, 1}}}, kerr.InvalidRequest, 4},
		{Initialize, State{StateEpoch: 2, Start: -1}, nil, 4}, // a late duplicate
		{Initialize, State{StateEpoch: 1}, kerr.FencedStateEpoch, 4},
		{Initialize, State{StateEpoch: 3, Start: 2}, nil, 2},
		{Write, State{StateEpoch: 2, LeaderEpoch: 3, Start: 8}, kerr.FencedStateEpoch, 2},
		{Delete, State{}, nil, -1},
		{Delete, State{}, nil, -1},
	} {
		err := r.do(c.kind, testKey, c.state).Err
		if start := r.do(Summarize, testKey, State{}).Start; !errors.Is(err, c.err) || start != c.start {
			t.Fatalf("step %d: %v, start %d; want %v, start %d", i, err, start, c.err, c.start)
		}
	}
	r.s.Lost(0, 1)
	if o := r.do(Read, testKey, State{}); o.Err != nil || o.Start != 0 || r.do(Write, testKey, State{Start: 1}).Err != nil {
		t.Errorf("after a loss: %+v", o)
	}
}

// Random writes give what a model with one entry for each offset gives, and so does the pruned log.
func TestWritesAgainstModelAndReplay(t *testing.T) {
	for seed := range uint64(20) {
		r, random := newRig(t), rand.New(rand.NewPCG(seed, 0))
		model, starts := map[Key]map[int64]Batch{}, map[Key]int64{}
		for step := range int32(200) {
			k := Key{"g", testKey.Topic, random.Int32N(10) / 4}
			if random.IntN(40) == 0 {
				r.do(Delete, k, State{})
				delete(model, k)
				continue
			}
			if model[k] == nil {
				r.do(Initialize, k, State{StateEpoch: step})
				model[k], starts[k] = map[int64]Batch{}, 0
			}
			change := State{StateEpoch: step, LeaderEpoch: step, Start: starts[k] + random.Int64N(5) - 1}
			for range random.IntN(5) {
				first := starts[k] + random.Int64N(30)
				b := Batch{first, first + random.Int64N(6), int8(2 * random.IntN(3)), int16(random.IntN(3))}
				change.Batches = append(change.Batches, b)
				for o := b.First; o <= b.Last; o++ {
					if old := model[k][o]; b.Count > old.Count || (b.Count == old.Count && b.State >= old.State) {
						model[k][o] = Batch{o, o, b.State, b.Count}
					}
				}
			}
			r.do(Write, k, change)
			starts[k] = max(starts[k], change.Start)
			var want []Batch
			for o := starts[k]; o < starts[k]+40; o++ {
				if b, ok := model[k][o]; ok {
					want = appendJoined(want, b)
				}
			}
			if got := r.do(Read, k, State{LeaderEpoch: step / 10}); got.Start != starts[k] || !slices.Equal(got.Batches, want) {
				t.Fatalf("seed %d, step %d: %+v, want %d %v", seed, step, got, starts[k], want)
			}
			r.pass(time.Duration(random.IntN(4)) * time.Second)
			loaded := New(r.s.cfg)
			r.replay(loaded, r.start)
			if !reflect.DeepEqual(loaded.entries, r.s.entries) {
				t.Fatalf("seed %d, step %d: the log from offset %d gives another state", seed, step, r.start)
			}
		}
		r.pass(2 * time.Minute)
		written := len(r.log)
		r.pass(time.Hour)
		if len(r.log) != written || written-r.start > 2*len(model) {
			t.Errorf("seed %d: the idle log grew from %d to %d, and starts at %d", seed, written, len(r.log), r.start)
		}
	}
}

func TestDeletedTopic(t *testing.T) {
	for _, told := range []bool{true, false} {
		r := newRig(t)
		r.do(Initialize, testKey, State{})
		img, delta, err := r.s.image.With([]meta.Record{meta.RemoveTopicRecord{ID: testKey.Topic}})
		if err != nil {
			t.Fatal(err)
		}
		if told {
			r.execute(r.s.MetadataChanged(r.now, coord.MetadataChange{Delta: delta, Deleted: []string{"jobs"}}))
		} else {
			r.s.MetadataLoaded(img)
		}
		if (len(r.s.entries) == 0) != told {
			t.Errorf("told %v: %d states at first", told, len(r.s.entries))
		}
		r.pass(2 * time.Minute)
		if len(r.s.entries) > 0 || r.start != len(r.log) {
			t.Errorf("told %v: %d states, %d records", told, len(r.s.entries), len(r.log)-r.start)
		}
		if err := r.do(Initialize, testKey, State{}).Err; !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Error(err)
		}
	}
}

func TestTheStateOfALostTopicWaitsForItsAdoption(t *testing.T) {
	for missing, want := range map[time.Duration]int64{keepMissing - time.Hour: 400, keepMissing + time.Hour: -1} {
		r := newRig(t)
		r.do(Initialize, testKey, State{Start: 400})
		whole := r.s.image
		r.execute(r.s.MetadataChanged(r.now, coord.MetadataChange{Delta: meta.Diff(whole, meta.Empty()), Deleted: []string{"jobs"}}))
		r.pass(missing)
		r.execute(r.s.MetadataChanged(r.now, coord.MetadataChange{Delta: meta.Diff(meta.Empty(), whole)}))
		if got := r.do(Summarize, testKey, State{}).Start; got != want {
			t.Errorf("start offset after %v: %d, want %d", missing, got, want)
		}
	}
}

func TestParseKey(t *testing.T) {
	k := Key{"a:b:", testKey.Topic, 7}
	if got, ok := ParseKey("a:b::AQAAAAAAAAAAAAAAAAAAAA:7"); !ok || got != k {
		t.Error(got, ok)
	}
	for _, s := range []string{"", ":", "::", "g:x:1", Key{}.String(), k.String() + "x"} {
		if _, ok := ParseKey(s); ok {
			t.Errorf("%q is accepted", s)
		}
	}
}

// The file is the output of interop/java/ShareRecords.java.
func TestRecordsOfKafka(t *testing.T) {
	var got strings.Builder
	for _, complete := range []int32{-1, 6} {
		batches := []Batch{{9, 10, 2, 3}}
		for _, r := range []Record{
			{TypeSnapshot, testKey, &Value{State{3, 4, 5, complete, batches}, 2, 7, 8}},
			{TypeUpdate, testKey, &Value{State{0, 4, 5, complete, batches}, 2, 0, 0}},
		} {
			raw := r.Encode()
			fmt.Fprintf(&got, "%x %x\n", raw.Key, raw.Value)
			if back, err := Decode(raw.Key, raw.Value); err != nil || !reflect.DeepEqual(back, r) {
				t.Errorf("%+v is read as %+v, %v", r.Value, back.Value, err)
			}
			for n := range raw.Value {
				if _, err := Decode(raw.Key, raw.Value[:n]); err == nil {
					t.Errorf("the first %d bytes are accepted", n)
				}
			}
		}
	}
	if want, err := os.ReadFile("testdata/kafka.txt"); err != nil || got.String() != string(want) {
		t.Errorf("%s\nwant\n%s%v", &got, want, err)
	}
}

func FuzzReplay(f *testing.F) {
	seed := Record{TypeUpdate, testKey, &Value{State: State{Batches: []Batch{{3, 9, 2, 1}, {1, 4, 0, 2}}}}}.Encode()
	f.Add(seed.Key, seed.Value)
	f.Fuzz(func(t *testing.T, key, value []byte) {
		s := New(Config{})
		for _, r := range []coord.Record{seed, {Key: key, Value: value}} {
			_ = s.Replay(0, r)
		}
		for _, e := range s.entries {
			if slices.ContainsFunc(e.Batches, Batch.invalid) || !slices.Equal(ascending(e.Batches), e.Batches) {
				t.Error(e.Batches)
			}
		}
	})
}
