// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/internal/testing/assert"
)

// Without cleaner threads, the start leaves the checkpoint as it is. So only the creation of the log can remove its entry.
func TestANewLogDoesNotInheritTheCleanersCheckpoint(t *testing.T) {
	t.Parallel()
	ctx, dir := within(t, time.Minute), t.TempDir()
	checkpoint := filepath.Join(dir, "cleaner-offset-checkpoint")
	assert.NoError(t, os.WriteFile(checkpoint, []byte("0\n2\nother 0 7\nt 0 42\n"), 0o600))
	b := assert.Must(broker.New(broker.Config{
		Overrides: []string{
			"log.dirs=" + dir, "listeners=PLAINTEXT://127.0.0.1:0", "gregor.http.listener=none", "log.cleaner.enable=false", noJournal,
		},
		Log: slog.DiscardHandler,
	}))
	assert.NoError(t, b.Start(ctx))
	t.Cleanup(func() { assert.NoError(t, b.Stop()) })

	c := client(t, b.Addr())
	assert.Must(kadm.NewClient(c).CreateTopic(ctx, 1, 1, nil, "t"))
	assert.NoError(t, c.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
	assert.Equal(t, "the checkpoint", string(assert.Must(os.ReadFile(checkpoint))), "0\n1\nother 0 7\n")
}
