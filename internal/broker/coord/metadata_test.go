// SPDX-License-Identifier: Apache-2.0

package coord

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// follower notes what it is told of the metadata.
type follower struct {
	sums
	topics  []int // in the images it was told of
	deleted []string
}

func (f *follower) MetadataLoaded(img *meta.Image) { f.topics = append(f.topics, img.TopicCount()) }

func (f *follower) MetadataChanged(_ time.Time, c MetadataChange) Result {
	f.topics = append(f.topics, c.New.TopicCount())
	f.deleted = append(f.deleted, c.Deleted...)
	return Result{}
}

// A shard sees the image in force when it is loaded and each change after that; of
// what came while it was loading it sees the last image and what was deleted.
func TestMetadataFollower(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := New(Config[*follower]{New: func(int32) *follower { return &follower{} }})
		defer r.Close()
		img := meta.Empty()
		change := func(records ...meta.Record) {
			next, d, err := img.With(records)
			if err != nil {
				t.Fatal(err)
			}
			img = next
			r.MetadataChanged(d)
		}
		see := func(partition int32, topics []int, deleted []string) {
			t.Helper()
			if err := r.Read(context.Background(), partition, func(f *follower) {
				if !slices.Equal(f.topics, topics) || !slices.Equal(f.deleted, deleted) {
					t.Errorf("partition %d saw images of %v topics, deleted %v; want %v, %v", partition, f.topics, f.deleted, topics, deleted)
				}
			}); err != nil {
				t.Fatal(err)
			}
		}
		a, b, c := meta.UUID{1}, meta.UUID{2}, meta.UUID{3}
		change(meta.TopicRecord{Name: "a", ID: a}, meta.TopicRecord{Name: "b", ID: b})
		r.Elect(0, 1, &fakeLog{})
		synctest.Wait()
		see(0, []int{2, 2}, nil)
		change(meta.ProducerIDsRecord{Next: 1000}) // neither topics nor brokers
		change(meta.RemoveTopicRecord{ID: a})
		see(0, []int{2, 2, 1}, []string{"a"})

		busy := &fakeLog{}
		v, err := build(batch.NewBuilder(0), []Record{number(1)}, nil, 1)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := busy.Append(v, AppendOptions{}); err != nil {
			t.Fatal(err)
		}
		busy.readErr = kerr.KafkaStorageError
		r.Elect(1, 1, busy) // perhaps a part of the change before
		synctest.Wait()
		change(meta.TopicRecord{Name: "a", ID: c})
		change(meta.RemoveTopicRecord{ID: b})
		busy.mu.Lock()
		busy.readErr = nil
		busy.mu.Unlock()
		time.Sleep(time.Minute)
		see(1, []int{1, 1}, []string{"a", "b"})
		see(0, []int{2, 2, 1, 2, 1}, []string{"a", "b"})
	})
}
