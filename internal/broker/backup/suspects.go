// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/objstore"
	tierplan "gregor/internal/broker/tier/plan"
)

// suspects has the keys of the objects that were missing or damaged when they were last checked. A point that needs one is
// intact only after the object has been read whole. Each also has a note in the store, for the next driver.
type suspects struct {
	store func() objstore.Store

	mu       sync.Mutex
	noted    map[string]bool // by key; false: the store lacks the note
	reported map[string]time.Time
}

const notesDir = "damaged/"

func noteOf(key string) string {
	cluster, rest, _ := strings.Cut(key, "/")
	return tierplan.ClusterDir(cluster) + notesDir + strings.ReplaceAll(rest, "/", ".")
}

// load adds the suspects that have notes.
func (s *suspects) load(ctx context.Context, cluster string) error {
	root := tierplan.ClusterDir(cluster)
	for note, err := range objstore.All(ctx, s.store(), root+notesDir, "") {
		if err != nil {
			return err
		}
		s.set(root+strings.ReplaceAll(note.Name, ".", "/"), true)
	}
	return nil
}

func (s *suspects) set(key string, noted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noted[key] = noted
}

func (s *suspects) lookUp(key string) (noted, suspected bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	noted, suspected = s.noted[key]
	return noted, suspected
}

// suspect takes note of damage that others have found, on any broker. They may find it many times a second.
func (s *Service) suspect(ctx context.Context, keys ...string) {
	img := s.cfg.Image()
	for _, key := range keys {
		if img.LastPoint() == 0 || !strings.HasPrefix(key, tierplan.ClusterDir(img.ClusterID())) || !s.suspects.isNews(key) {
			continue
		}
		s.suspects.set(key, false) // The driver may have deleted an earlier note.
		s.suspects.add(ctx, key)
		s.requestRecheck()
	}
}

// reportPause is for how long further reports about an object are ignored.
const reportPause = 10 * time.Minute

func (s *suspects) isNews(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.reported, func(_ string, at time.Time) bool { return time.Since(at) > reportPause })
	if _, known := s.reported[key]; known {
		return false
	}
	s.reported[key] = time.Now()
	return true
}

// add returns whether the suspect is new. A note that cannot be written is tried again at the object's next check.
func (s *suspects) add(ctx context.Context, key string) bool {
	noted, suspected := s.lookUp(key)
	if !noted {
		s.set(key, false)
		err := s.store().Put(ctx, noteOf(key), strings.NewReader(key+"\n"))
		s.set(key, err == nil)
	}
	return !suspected
}

func (s *suspects) remove(ctx context.Context, key string) {
	if _, suspected := s.lookUp(key); !suspected {
		return
	}

	_ = s.store().Delete(ctx, noteOf(key)) // A note that stays only causes another check.
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.noted, key)
}

func (s *suspects) keys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.noted))
}

// byPartition returns the keys by the directories of their partitions.
func (s *suspects) byPartition() map[string][]string {
	grouped := map[string][]string{}
	for _, key := range s.keys() {
		dir := path.Dir(path.Dir(key)) + "/"
		grouped[dir] = append(grouped[dir], key)
	}
	return grouped
}
