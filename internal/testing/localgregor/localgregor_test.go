// SPDX-License-Identifier: Apache-2.0

//go:build unix

package localgregor

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
)

// The scripts stand for gregor, so that these tests need no build of it. The suites run the package with the real program.
const (
	serving  = `trap 'exit 0' TERM; echo "Gregor $NAME started in 1 ms"; while :; do sleep 0.05; done`
	refusing = `echo "address already in use" >&2; exit 3`
	silent   = `exec sleep 600`
)

func script(t *testing.T, text string) *Node {
	t.Helper()
	n := &Node{Prefix: []string{"sh", "-c", text}, Program: "gregor", Addr: "here"}
	t.Cleanup(n.Kill)
	return n
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got the error %v, want one with %q", err, part)
		}
	}
}

func TestCommandLine(t *testing.T) {
	n := Node{Program: "gregor", Addr: "a:1", DataDir: "data", Flags: []string{"--with", "all"}, Settings: []string{"x=1"}}
	assert.Equal(t, "the command line", strings.Join(n.CommandLine("x=2"), " "),
		"gregor server --with all -o listeners=PLAINTEXT://a:1 -o log.dirs=data -o gregor.http.listener=none -o x=1 -o x=2")
}

func TestNewCluster(t *testing.T) {
	c := assert.Must(NewCluster("gregor", "dir", 3, Quorum{2: "b:2", 1: "a:1"}, "x=1"))
	const shared = " controller.listener.names=CONTROLLER controller.quorum.voters=1@a:1,2@b:2 listeners=PLAINTEXT://"
	assert.Equal(t, "a controller", strings.Join(c[1].Settings, " "),
		"node.id=2 process.roles=broker,controller"+shared+c.Addrs()[1]+",CONTROLLER://b:2 x=1")
	assert.Equal(t, "a broker", strings.Join(c[2].Settings, " "), "node.id=3 process.roles=broker"+shared+c.Addrs()[2]+" x=1")
	assert.Equal(t, "the data of node 3", c[2].DataDir, filepath.Join("dir", "node3"))

	q := assert.Must(NewQuorum(2))
	if len(q) != 2 || q[1] == "" || q[2] == "" || q[1] == q[2] {
		t.Errorf("got the quorum %v, want different addresses for the ids 1 and 2", q)
	}
}

func TestRestart(t *testing.T) {
	const first, second = "Gregor one started in 1 ms\n", "Gregor two started in 1 ms\n"
	for file, wantLog := range map[string]string{"": second, filepath.Join(t.TempDir(), "log"): first + second} {
		n := script(t, serving)
		n.LogFile, n.Env = file, []string{"NAME=one"}
		assert.NoError(t, n.Start(t.Context()))
		n.Kill()

		n.Env = []string{"NAME=two"}
		assert.NoError(t, n.Start(t.Context()))
		assert.Equal(t, "the output of the second start", n.Output(), second)
		assert.Equal(t, "the log", n.LogTail(1000), wantLog)
		assert.Equal(t, "the end of the log", n.LogTail(5), "1 ms\n")
		assert.NoError(t, Cluster{n}.Stop(await.Limit))
		assert.NoError(t, n.Stop(await.Limit))
		assert.NoError(t, Cluster{n}.CheckAlive())
	}
}

func TestStartEndsAllIfOneFails(t *testing.T) {
	c := Cluster{script(t, silent), script(t, refusing)}
	wantError(t, c.Start(t.Context()), "ended by itself with exit status 3", "address already in use")
	if c[0].Process != nil {
		t.Error("the first node still runs, want it killed")
	}
}

func TestUncleanStop(t *testing.T) {
	n := script(t, silent)
	assert.NoError(t, n.Launch())
	wantError(t, Cluster{n}.Stop(await.Limit), "clean stop of the node at here", "terminated")
}

func TestSpawnChangesTheCommand(t *testing.T) {
	dir, n := t.TempDir(), script(t, "touch mark; "+serving)
	n.Spawn = func(cmd *exec.Cmd) (*process.Process, error) {
		cmd.Dir = dir
		return process.Start(cmd)
	}
	assert.NoError(t, n.Launch())
	assert.NoError(t, n.AwaitStart(t.Context()))
	assert.Must(os.Stat(filepath.Join(dir, "mark")))
}

func TestAwaitGivesUp(t *testing.T) {
	never := func() error { return errors.New("not yet") }
	wantError(t, Cluster{}.Await(t.Context(), time.Millisecond, never), "not within 1ms: not yet")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	wantError(t, Cluster{}.Await(ctx, await.Limit, never), "context canceled", "not yet")
}

func TestCheckMetadata(t *testing.T) {
	with := func(p kadm.PartitionDetail) kadm.Metadata {
		p.Topic, p.Replicas = "t", []int32{1, 2}
		topics := kadm.TopicDetails{"t": {Partitions: kadm.PartitionDetails{0: p}}}
		return kadm.Metadata{Brokers: make(kadm.BrokerDetails, 2), Topics: topics}
	}
	both := []int32{1, 2}
	assert.NoError(t, CheckMetadata(with(kadm.PartitionDetail{Leader: 1, ISR: both}), 2))
	wantError(t, CheckMetadata(with(kadm.PartitionDetail{Leader: 1, ISR: both}), 3), "2 of 3 brokers")
	wantError(t, CheckMetadata(with(kadm.PartitionDetail{Leader: 1, ISR: both[:1]}), 2), "in sync [1]")
	wantError(t, CheckMetadata(with(kadm.PartitionDetail{Leader: -1, ISR: both}), 2), "leader -1")
	wantError(t, CheckMetadata(with(kadm.PartitionDetail{Leader: 1, ISR: both, Err: kerr.KafkaStorageError}), 2), "KAFKA_STORAGE_ERROR")
}
