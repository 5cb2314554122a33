// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"gregor/internal/testing/assert"
)

func TestWorkersShareTheirSeenTopics(t *testing.T) {
	ofSources := &File{Path: filepath.Join(t.TempDir(), "offsets")}
	defer ofSources.Close()
	assert.Must(ofSources.Read(t.Context(), "source"))

	s := SeenTopicsBeside(ofSources.Path)
	remember := func(connector, cluster string, added ...string) string {
		return fmt.Sprint(assert.Must(s.Remember(t.Context(), connector, cluster, added)))
	}
	var workers sync.WaitGroup
	for _, topic := range []string{"a", "b", "c", "a"} {
		workers.Go(func() { remember("sink", "one", topic) })
	}
	workers.Wait()
	assert.Equal(t, "topics", remember("sink", "one"), "[a b c]")
	assert.Equal(t, "topics in another cluster", remember("sink", "two"), "[]")

	remember("other", "one", "d")
	assert.NoError(t, s.Forget(t.Context(), "sink"))
	assert.Equal(t, "topics after a deletion", remember("sink", "one")+remember("other", "one"), "[][d]")
}

func TestAnUnusablePathHasNoSeenTopics(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	assert.NoError(t, os.WriteFile(file, nil, 0o600))

	assert.NoError(t, os.Mkdir(file+".topics", 0o700))

	for _, path := range []string{filepath.Join(file, "offsets"), file} {
		s := SeenTopicsBeside(path)
		assert.Equal(t, path+": topics", len(assert.Must(s.Remember(t.Context(), "sink", "one", nil))), 0)
		_, err := s.Remember(t.Context(), "sink", "one", []string{"a"})
		assert.Equal(t, path+": storing fails", err != nil, true)
	}
}
