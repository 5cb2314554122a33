// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/service/connect/position"
)

// SeenTopics is the file in which a standalone worker keeps the topics that its sinks have found. It has the format of a File.
//
// Workers without sources can share the name of their offsets file with another worker. So this is a second
// file, which is locked only during a change.
type SeenTopics struct{ path string }

// SeenTopicsBeside takes the path of the worker's File.
func SeenTopicsBeside(path string) SeenTopics { return SeenTopics{path + ".topics"} }

// Remember adds topics, and returns all that the connector has seen in the cluster.
func (s SeenTopics) Remember(ctx context.Context, connector, cluster string, added []string) (seen []string, _ error) {
	stored, err := s.Read(ctx, connector)
	if err != nil {
		return nil, err
	}
	for _, e := range stored {
		_, members, _ := position.DecodeKey(e.Key) // File has checked the key.
		if topic, ok := members["topic"].(string); ok && members["cluster"] == cluster {
			seen = append(seen, topic)
		}
	}

	var entries []Entry
	for _, topic := range added {
		key, err := position.EncodeKey(connector, map[string]any{"cluster": cluster, "topic": topic})
		if err != nil {
			return nil, err
		}
		if !slices.Contains(seen, topic) {
			seen = append(seen, topic)
			entries = append(entries, Entry{key, []byte("{}")})
		}
	}
	return seen, s.Write(ctx, entries)
}

// Forget removes all topics of a connector.
func (s SeenTopics) Forget(ctx context.Context, connector string) error {
	entries, err := s.Read(ctx, connector)
	if err != nil {
		return err
	}
	for i := range entries {
		entries[i].Value = nil
	}
	return s.Write(ctx, entries)
}

// Read implements Store. It needs no lock, because the file is replaced as a whole.
func (s SeenTopics) Read(ctx context.Context, connector string) ([]Entry, error) {
	entries, err := (&File{Path: s.path, ReadOnly: true}).Read(ctx, connector)
	// With an unusable path, this worker has stored nothing.
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.EISDIR) {
		return nil, nil
	}
	return entries, err
}

// Write implements Store.
func (s SeenTopics) Write(ctx context.Context, entries []Entry) error {
	if len(entries) == 0 {
		return nil
	}

	f := &File{Path: s.path}
	defer f.Close()
	isLocked := func(err error) bool { return errors.Is(err, vfs.ErrLocked) }
	return wait.Retry(ctx, wait.Backoff{First: time.Millisecond, Longest: 100 * time.Millisecond}, isLocked,
		func() error { return f.Write(ctx, entries) })
}
