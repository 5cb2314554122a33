// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"gregor/internal/protocol/batch"
)

const steadyTopic = "steady"

// A steadyClient writes a record and reads it back, ten times a second. While the node is up, no request of it may fail.
type steadyClient struct {
	mu           sync.Mutex // It guards all, and is held to pause the client.
	conn         *conn      // It is nil while the node is down.
	acknowledged map[int64]string
	err          error // the first
}

func (s *steadyClient) run(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-time.After(100 * time.Millisecond):
		}

		s.mu.Lock()
		s.step()
		s.mu.Unlock()
	}
}

// step needs mu.
func (s *steadyClient) step() {
	if s.conn == nil || s.err != nil {
		return
	}

	value := strconv.Itoa(len(s.acknowledged))
	var offset int64
	offset, s.err = s.conn.produce(steadyTopic, 0, batchOf(batch.None, now(), nil, []byte(value)))
	if s.err != nil {
		return
	}
	s.acknowledged[offset] = value
	s.err = s.conn.read(steadyTopic, 0, offset, func(batch.View) error { return nil })
}

// use replaces the connection, which may be nil.
func (s *steadyClient) use(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conn = c
}

// verify returns the first failure, or an error for a record that is lost; it needs mu.
func (s *steadyClient) verify() error {
	if s.err != nil {
		return fmt.Errorf("the steady client: %w", s.err)
	}

	found := 0
	err := s.conn.read(steadyTopic, 0, 0, func(v batch.View) error {
		return v.Each(nil, func(r batch.Record) error {
			if s.acknowledged[v.BaseOffset()] == string(r.Value) {
				found++
			}
			return nil
		})
	})
	if err == nil && found != len(s.acknowledged) {
		return fmt.Errorf("the node has %d of the steady client's records, want all %d", found, len(s.acknowledged))
	}
	return err
}
