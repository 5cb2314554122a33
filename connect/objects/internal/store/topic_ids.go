// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"io"
	"path"
	"slices"
	"sync"
	"time"

	"gregor/connect"
)

// MarkRenewal keeps a mark about as young as the newest object, for targets that delete by age.
const MarkRenewal = time.Hour

// ByTopicID returns a store that keeps the objects of topics with one name and different ids apart, since their
// offsets overlap. The first topic marks the name as its own; the others appear in names as TOPIC@ID, and mark that.
func ByTopicID(s Store, task connect.Task) Store {
	return &topicIDStore{s, task, map[string]*storedTopic{}}
}

type topicIDStore struct {
	Store
	task   connect.Task
	topics map[string]*storedTopic
}

type storedTopic struct {
	id, name string
	mu       sync.Mutex // guards marked, since Put may be called concurrently
	marked   time.Time
}

func markDir(topic string) string { return path.Join("_topic_ids", topic) }

// ColumnsMarkDir is where a sink marks which columns a topic's files have. It needs the same permissions as the marks of ids.
func ColumnsMarkDir(topic string) string { return markDir(topic + "@columns") }

func (s *topicIDStore) Claim(ctx context.Context, p connect.TopicPartition) error {
	if s.topics[p.Topic] == nil {
		t, err := s.resolve(ctx, p.Topic)
		if err != nil {
			return err
		}
		s.topics[p.Topic] = t
	}
	return s.Store.Claim(ctx, s.renamed(p))
}

func (s *topicIDStore) resolve(ctx context.Context, topic string) (*storedTopic, error) {
	id := s.task.TopicID(topic)
	withID := &storedTopic{id: id, name: topic + "@" + id}
	own, err := s.Marks(ctx, markDir(withID.name))
	if err != nil || len(own) > 0 { // The mark of the other topic may have expired since.
		return withID, err
	}
	owners, err := s.Marks(ctx, markDir(topic))
	if err == nil && len(owners) == 0 {
		if err = s.Mark(ctx, markDir(topic), id); err == nil {
			owners, err = s.Marks(ctx, markDir(topic)) // Of two that mark at once, at most one sees only itself.
		}
	}
	if err != nil {
		return nil, err
	}
	if slices.Equal(owners, []string{id}) {
		return &storedTopic{id: id, name: topic}, nil
	}
	s.task.Log().Info("another topic of this name was written to the target, so file names include the topic's id", "topic", topic, "id", id)
	return withID, s.renewMark(ctx, withID) // It is marked now, so that tasks that start before the first Put choose alike.
}

func (s *topicIDStore) renewMark(ctx context.Context, t *storedTopic) (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.marked) > MarkRenewal {
		if err = s.Mark(ctx, markDir(t.name), t.id); err == nil {
			t.marked = time.Now()
		}
	}
	return err
}

func (s *topicIDStore) renamed(p connect.TopicPartition) connect.TopicPartition {
	return connect.TopicPartition{Topic: s.topics[p.Topic].name, Partition: p.Partition}
}

func (s *topicIDStore) List(ctx context.Context, p connect.TopicPartition, dir string, offset int64) (Listing, error) {
	return s.Store.List(ctx, s.renamed(p), dir, offset)
}

func (s *topicIDStore) Put(ctx context.Context, o Object, content *io.SectionReader) error {
	if err := s.renewMark(ctx, s.topics[o.Topic]); err != nil {
		return err
	}
	o.TopicPartition = s.renamed(o.TopicPartition)
	return s.Store.Put(ctx, o, content)
}
