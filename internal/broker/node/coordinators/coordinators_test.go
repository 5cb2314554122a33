// SPDX-License-Identifier: Apache-2.0

package coordinators

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/meta"
)

// recorder is a Runtime that writes down what it is told.
type recorder struct {
	calls []string
	owned []int32
	node  coord.Node
}

func (r *recorder) note(format string, args ...any) {
	r.calls = append(r.calls, fmt.Sprintf(format, args...))
}

func (r *recorder) Elect(partition, epoch int32, _ coord.Log) {
	r.note("elect %d in %d", partition, epoch)
	r.owned = append(r.owned, partition)
}

func (r *recorder) Resign(partition, epoch int32) {
	r.note("resign %d up to %d", partition, epoch)
	r.owned = slices.DeleteFunc(r.owned, func(p int32) bool { return p == partition })
}

func (r *recorder) Forget(partition, epoch int32)     { r.note("forget %d before %d", partition, epoch) }
func (r *recorder) Owned() []int32                    { return slices.Clone(r.owned) }
func (r *recorder) LoadProblems() []coord.LoadProblem { return []coord.LoadProblem{{Partition: 7}} }
func (r *recorder) SetNode(n coord.Node)              { r.node = n }

// A log that nobody reads.
type noLog struct{ coord.Log }

const topic = "__state"

func partition(id byte, index, leader, epoch int32) meta.Record {
	return meta.PartitionRecord{Topic: meta.UUID{id}, Index: index, Partition: meta.Partition{
		Replicas: []int32{1, 2}, Dirs: make([]meta.UUID, 2), ISR: []int32{leader}, Leader: leader, LeaderEpoch: epoch,
	}}
}

func TestCoordinatorsFollowLeadership(t *testing.T) {
	t.Parallel()
	r, other := &recorder{}, &recorder{}
	img := meta.Empty()
	s := New(Config{
		NodeID: 1, Image: func() *meta.Image { return img },
		Log: func(_ *meta.Topic, p, _ int32) coord.Log {
			if p == 3 { // no replica here
				return nil
			}
			return noLog{}
		},
	}, Kind{Topic: "__other", Runtime: other}, Kind{Topic: topic, Runtime: r, Forget: r.Forget})
	for _, step := range []struct {
		name    string
		records []meta.Record
		want    string
	}{
		{"created", []meta.Record{meta.TopicRecord{Name: topic, ID: meta.UUID{1}}, partition(1, 0, 1, 4), partition(1, 1, 2, 4), partition(1, 2, 1, 5), partition(1, 3, 1, 1)},
			"forget 0 before 4, elect 0 in 4, resign 1 up to 4, forget 1 before 2147483647, forget 2 before 5, elect 2 in 5"},
		{"leaders change", []meta.Record{partition(1, 0, 2, 5), partition(1, 1, 1, 6)},
			"resign 0 up to 5, forget 0 before 2147483647, forget 1 before 6, elect 1 in 6"},
		{"recreated", []meta.Record{meta.RemoveTopicRecord{ID: meta.UUID{1}}, meta.TopicRecord{Name: topic, ID: meta.UUID{2}}, partition(2, 0, 1, 0)},
			"resign 2 up to 2147483647, forget 2 before 2147483647, resign 1 up to 2147483647, forget 1 before 2147483647, " +
				"resign 0 up to 5, forget 0 before 2147483647, resign 1 up to 6, forget 1 before 2147483647, " +
				"resign 2 up to 5, forget 2 before 2147483647, resign 3 up to 1, forget 3 before 2147483647, forget 0 before 0, elect 0 in 0"},
		{"deleted", []meta.Record{meta.RemoveTopicRecord{ID: meta.UUID{2}}}, "resign 0 up to 0, forget 0 before 2147483647"},
		{"another topic", []meta.Record{meta.TopicRecord{Name: "t", ID: meta.UUID{3}}}, ""},
	} {
		next, d, err := img.With(step.records)
		if err != nil {
			t.Fatal(err)
		}
		img, r.calls = next, nil
		for c := range d.TopicChanges() {
			if got := s.Apply(c); got != (c.Name == topic) {
				t.Errorf("%s: Apply returned %v for %s", step.name, got, c.Name)
			}
		}
		if got := strings.Join(r.calls, ", "); got != step.want {
			t.Errorf("%s:\n got %s\nwant %s", step.name, got, step.want)
		}
	}
	if len(other.calls) != 0 {
		t.Errorf("the coordinators of another topic were told: %v", other.calls)
	}
	var troubles []string
	for topic, tr := range s.LoadProblems {
		troubles = append(troubles, fmt.Sprint(topic, " ", tr.Partition))
	}
	if want := []string{"__other 7", topic + " 7"}; !slices.Equal(troubles, want) {
		t.Errorf("troubles %v, want %v", troubles, want)
	}
}

// TestRestoreIsTriedAgain: until it succeeds, at the end without those who do not
// answer; and no more once another node leads.
func TestRestoreIsTriedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{owned: []int32{0, 1}}
		began, tries := time.Now(), map[int32]int{}
		cfg := Config{
			Image: meta.Empty, Logger: slog.New(slog.DiscardHandler),
			Background: func(f func(context.Context)) { f(t.Context()) },
		}
		New(cfg, Kind{Topic: topic, Runtime: r, Restore: func(_ context.Context, p int32, late bool) error {
			if want := time.Since(began) > 30*time.Second; late != want {
				t.Errorf("late is %v after %v", late, time.Since(began))
			}
			tries[p]++
			if p == 1 {
				r.owned = nil
			} else if late {
				return nil
			}
			return errors.New("a broker does not answer")
		}})
		r.node.Damaged(0)
		if took := time.Since(began); took < 30*time.Second || took > 45*time.Second {
			t.Errorf("it was tried for %v", took)
		}
		began = time.Now()
		r.node.Damaged(1)
		if tries[1] != 1 {
			t.Errorf("a partition that is led elsewhere was tried %d times", tries[1])
		}
	})
}
