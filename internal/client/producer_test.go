// SPDX-License-Identifier: Apache-2.0

package client

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// A client with franz-go's option brings deleted topics back. A producer uses NewProducer instead.
func TestOnlyConsumersCreateTopicsByARefresh(t *testing.T) {
	t.Parallel()
	repository := os.DirFS("../..")
	var found []string
	check := func(name string, _ fs.DirEntry, err error) error {
		isProduct := err == nil && strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
		if isProduct && bytes.Contains(assert.Must(fs.ReadFile(repository, name)), []byte(".AllowAutoTopicCreation(")) {
			found = append(found, name)
		}
		return err
	}

	for _, folder := range []string{"broker", "cmd", "connect", "internal", "keys", "streams"} {
		assert.NoError(t, fs.WalkDir(repository, folder, check))
	}
	assert.Equal(t, "files with kgo.AllowAutoTopicCreation (use NewProducer)", found, []string{"internal/client/consumer_options.go"})
}
