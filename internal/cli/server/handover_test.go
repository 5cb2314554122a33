// SPDX-License-Identifier: Apache-2.0

//go:build unix

package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/cli/command"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestHandoverCommands(t *testing.T) {
	t.Parallel()
	const listeners = "listeners=PLAINTEXT://127.0.0.1:0"
	dir, plan := t.TempDir(), filepath.Join(t.TempDir(), "plan")
	want := func(args, output, failure string) {
		t.Helper()
		var out strings.Builder
		c := Handover(&command.Env{Out: &out, Err: &out})
		c.SetArgs(append(strings.Fields(args), "--data-dir", dir, "-o", listeners))
		c.SilenceUsage, c.SilenceErrors = true, true
		assert.Result(t, args, "", c.ExecuteContext(t.Context()), failure)
		if !strings.Contains(out.String(), output) {
			t.Errorf("%s printed %q, want %q", args, out.String(), output)
		}
	}
	newNode := func(more ...string) *node.Node {
		overrides := append([]string{listeners, "log.dirs=" + dir, "gregor.http.listener=none"}, more...)
		return node.New(node.Config{Settings: assert.Must(config.Load(config.Options{Overrides: overrides}))})
	}
	appendOldRecord := func(n *node.Node) int64 {
		c := assert.Must(kgo.NewClient(kgo.SeedBrokers(n.Addr(""))))
		defer c.Close()
		if n.Image().Topic("ledger") == nil {
			assert.Must(kadm.NewClient(c).CreateTopic(t.Context(), 1, 1, map[string]*string{config.TopicProtected: new("true")}, "ledger"))
		}
		old := &kgo.Record{Topic: "ledger", Timestamp: time.Now().AddDate(0, -1, 0)}
		return assert.Must(c.ProduceSync(t.Context(), old).First()).Offset
	}

	n := newNode()
	assert.NoError(t, n.Start(t.Context()))
	appendOldRecord(n)
	want("check", "--plain-topic ledger", "error: is refused")
	want("check --plain-topic ledger", "Nothing on this node prevents", "")
	want("check --kafka 3.9", "", "error: must be 4.4")
	want("write", "", "error: stop it first")
	assert.NoError(t, n.Close(t.Context()))

	want("plan "+dir+"/meta.properties", "", "error: is not a plan")
	want("write "+dir, "", "error: cannot be a plan")
	want("plan --plain-topic ledger "+plan, "holds secrets", "")
	want("write "+plan, "kafka-server-start.sh", "")
	for _, secret := range []string{plan, dir + "/kafka.data/server.properties"} {
		assert.Equal(t, "the mode of "+secret, assert.Must(os.Stat(secret)).Mode().Perm(), 0o600)
	}
	assert.Result(t, "a start beside Kafka", "", newNode().Start(t.Context()), "error: handed over")
	want("finish --yes", "", "error: has not run")
	want("undo", "no records", "error: add --yes")
	want("undo --dry-run --yes", "nothing was changed", "")
	want("undo --yes", "Gregor's again", "")

	n = newNode()
	assert.NoError(t, n.Start(t.Context()))
	assert.Equal(t, "the next offset after undo", appendOldRecord(n), 1)
	assert.NoError(t, n.Close(t.Context()))
	want("write "+plan, "", "error: outdated")
	want("write --plain-topic ledger", "retention.ms=-1", "")

	n = newNode("log.dirs="+dir+"/kafka.data", config.Takeover+"=true")
	assert.NoError(t, n.Start(t.Context()))
	assert.NoError(t, takeover.Finish(vfs.OS(), []string{dir + "/kafka.data"}, func([]takeover.Held) error { return nil }))
	want("finish", "which frees", "error: add --yes")
	want("finish --yes", "is finished", "")
	assert.Equal(t, "the retention", n.Image().Settings(meta.TopicResource, "ledger").Map()["retention.ms"], "-1")
	assert.Equal(t, "the next offset after a new takeover", appendOldRecord(n), 2)
	assert.NoError(t, n.Close(t.Context()))
}
