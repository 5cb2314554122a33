// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"sync"
	"time"
)

// maxWrittenTopics bounds what a connection remembers.
const maxWrittenTopics = 128

// Write is the last batch that a connection has produced to a topic.
type Write struct {
	Topic, ClientID string
	Producer        int64 // -1: it is not idempotent
	At              time.Time
}

type writes struct {
	mu      sync.Mutex // guards what follows
	last    Write
	earlier map[string]Write // by topic; nil while there is one topic
}

// NoteWrite remembers a batch for LastWrite.
func (c *Conn) NoteWrite(w Write) {
	s := &c.writes
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last.Topic != w.Topic && s.last.Topic != "" {
		if s.earlier == nil {
			s.earlier = map[string]Write{}
		}
		s.earlier[s.last.Topic] = s.last
		if len(s.earlier) > maxWrittenTopics {
			for topic := range s.earlier { // any one
				delete(s.earlier, topic)
				break
			}
		}
	}
	s.last = w
}

// LastWrite returns the last batch for a topic, or with "" for any.
func (c *Conn) LastWrite(topic string) (w Write, ok bool) {
	s := &c.writes
	s.mu.Lock()
	defer s.mu.Unlock()
	if topic == "" || topic == s.last.Topic {
		return s.last, s.last.Topic != ""
	}
	w, ok = s.earlier[topic]
	return w, ok
}
