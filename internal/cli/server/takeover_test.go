// SPDX-License-Identifier: Apache-2.0

//go:build unix

package server

import (
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/node"
	"gregor/internal/cli/command"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
)

func TestTakeoverCommands(t *testing.T) {
	t.Parallel()
	id := [16]byte{1}
	d := kafkadir.Format(t, vfs.OS(), t.TempDir(), 1)
	d.Metadata(1, kafkadir.Topic("orders", id), kafkadir.Partition(id, 0, 0, 1), kafkadir.TopicSetting("orders", "segment.bytes", "100"))
	d.Log("orders-0", id)
	d.Records("orders-0", 0, 0, 10, 0, "v")
	before := kafkadir.Files(d.FS, d.Path, false)

	want := func(args, typed, output, failure string) {
		t.Helper()
		var out strings.Builder
		c := Takeover(&command.Env{In: strings.NewReader(typed), Out: &out, Err: &out, Prompt: typed != ""})
		c.SetArgs(append(strings.Fields(args), "--data-dir", d.Path))
		c.SilenceUsage, c.SilenceErrors = true, true
		assert.Result(t, args, "", c.ExecuteContext(t.Context()), failure)
		if !strings.Contains(out.String(), output) {
			t.Errorf("%s printed %q, want %q", args, out.String(), output)
		}
	}
	takeOver := func() {
		n := node.New(node.Config{Settings: assert.Must(config.Load(config.Options{Overrides: []string{
			"listeners=PLAINTEXT://127.0.0.1:0", "log.dirs=" + d.Path, "gregor.http.listener=none", config.Takeover + "=true"}}))})
		assert.NoError(t, n.Start(t.Context()))
		assert.NoError(t, n.Close(t.Context()))
	}

	want("check", "", `"segment.bytes" of topic "orders" is raised from 100 to its minimum, 1048576`, "")
	want("check", "", "must fit beside them:\n  "+d.Path+": ", "")
	want("check", "", "very old clients will be refused", "")
	want("check -o node.id=2", "", "set node.id=1", "error: would be refused")
	want("undo", "", "", "error: none of the directories")
	takeOver()
	want("check", "", "", "error: already")
	want("undo", "", "no new records", "error: add --yes")
	want("undo --dry-run --yes", "", "nothing was changed", "")
	want("finish --dry-run --yes", "", "nothing was changed", "")
	want("undo", "n\n", "Go back to Kafka?", "error: nothing was changed")
	want("undo", "y\n", "Delete the local state", "")
	assert.Equal(t, "Kafka's files", kafkadir.Files(d.FS, d.Path, true), before)

	takeOver()
	ofCluster := `{"directories":["one"],"others":[2,3]}`
	assert.NoError(t, vfs.WriteFileAtomic(d.FS, d.Path+"/gregor.data/gregor-takeover", []byte(ofCluster)))
	want("undo --yes", "", "", "error: cannot know whether the nodes [2 3] can")
	want("undo --yes --none-finished", "", "Kafka's again", "")

	takeOver()
	want("finish --yes", "", "is finished", "")
	want("undo --yes", "", "", "error: no way back")
	takeOver()
}

func TestTakeoverCommandsUseTheSettingsOfTheContainer(t *testing.T) {
	t.Parallel()
	dirs := containerDirs{defaults: t.TempDir(), mounted: t.TempDir(), final: t.TempDir()}
	load := func() *config.Settings {
		o := config.Options{Overrides: []string{config.Takeover + "=true"}, Environ: []string{
			"KAFKA_BROKER_ID=7", "KAFKA_ZOOKEEPER_CONNECT=keeper:2181", "KAFKA_LOG_DIRS=" + t.TempDir(),
		}}
		assert.NoError(t, dirs.addSettings(&o))
		return assert.Must(config.Load(o))
	}

	s := load()
	assert.Equal(t, "the id", s.Broker().NodeID, 7)
	assert.Equal(t, "ZooKeeper", s.ZooKeeper(), "keeper:2181")
	assert.Equal(t, "no file is written", isMissing(dirs.finalFile()), true)

	assert.NoError(t, dirs.writeFinal([]byte("process.roles=broker,controller\nnode.id=8\nlisteners=PLAINTEXT://:9092\n")))
	assert.Equal(t, "the id of the running broker", load().Broker().NodeID, 8)
}
