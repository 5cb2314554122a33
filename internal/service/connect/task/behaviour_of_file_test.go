// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/base/release"
	"gregor/internal/service/connect/task"
	"gregor/internal/testing/assert"
)

const wordFile = source + " words=a"

// newFileFixture returns a standalone worker, and the directory of its files.
func newFileFixture(t *testing.T) (*fixture, string) {
	dir := t.TempDir()
	f := newFixture(t, "offset.storage.file.filename="+filepath.Join(dir, "offsets"))
	f.options.Standalone = true
	f.broker.Topic("t", 1)
	f.Produce("t", "1")
	return f, dir
}

// runUntilOffsets runs a connector with a version, and then closes the worker's files.
func (f *fixture) runUntilOffsets(b connect.Behaviour, file string) {
	f.t.Helper()
	local := assert.Must(f.rt().StartLocal(properties(file), b, func(string, task.Status) {}))
	f.Await("offsets", func() bool { return len(f.offsets(file)) > 0 })
	local.Stop()
	f.rt().Close()
}

func (f *fixture) wantBehaviour(when, file string, want connect.Behaviour) {
	f.t.Helper()
	if got, err := f.rt().BehaviourOfFile(f.t.Context(), properties(file)); got != want || err != nil {
		f.t.Errorf("%s: the version is %q (%v), want %q", when, got, err, want)
	}
	f.rt().Close()
}

func TestAFileKeepsTheVersionOfItsFirstStart(t *testing.T) {
	for name, c := range map[string]struct {
		file              string
		hasOffsetsInKafka bool
	}{
		"source": {wordFile, false}, "source with an offsets topic": {wordFile + " " + once, true}, "sink": {sink, true},
	} {
		for _, b := range []connect.Behaviour{connect.Unversioned, release.Behaviour03, release.Behaviour04, release.Behaviour012} {
			t.Run(name+" "+b.String(), func(t *testing.T) {
				f, dir := newFileFixture(t)
				f.wantBehaviour("without offsets", c.file, connect.LatestBehaviour())
				f.runUntilOffsets(b, c.file)
				f.wantBehaviour("at the second start", c.file, b)
				f.wantBehaviour("with a version in the file", c.file+" gregor.behaviour=0.3", release.Behaviour03)
				assert.Equal(t, "the number of positions", len(f.offsets(c.file)), 1)
				f.rt().Close()

				f.check(os.RemoveAll(dir))
				want := connect.LatestBehaviour()
				if c.hasOffsetsInKafka {
					want = b
				}
				f.wantBehaviour("without the worker's files", c.file, want)
			})
		}
	}
}

func TestASinkKeepsItsVersionWhenAToolSetsItsOffsets(t *testing.T) {
	f, _ := newFileFixture(t)
	f.runUntilOffsets(connect.LatestBehaviour(), sink)

	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(f.broker.Addr())))
	defer cl.Close()
	var start kadm.Offsets
	start.AddOffset("t", 0, 0, -1)
	f.check(kadm.NewClient(cl).CommitAllOffsets(t.Context(), "connect-c", start))
	f.wantBehaviour("after the reset", sink, connect.LatestBehaviour())
}

func TestAFileThatHasRunKeepsItsVersionWithoutOffsets(t *testing.T) {
	for name, c := range map[string]struct {
		file    string
		version connect.Behaviour
	}{"source": {wordFile, release.Behaviour03}, "sink": {sink, release.Behaviour03}, "sink without a version": {sink, connect.Unversioned}} {
		t.Run(name, func(t *testing.T) {
			f, _ := newFileFixture(t)
			f.runUntilOffsets(c.version, c.file)
			f.check(f.rt().ResetOffsets(t.Context(), "c", properties(c.file)))
			assert.Equal(t, "the number of positions", len(f.offsets(c.file)), 0)
			f.wantBehaviour("after the reset", c.file, c.version)
		})
	}
}

func TestTheVersionOfAFileWaitsForTheBrokers(t *testing.T) {
	f, _ := newFileFixture(t)
	const unreachable = sink + " gregor.restart=never consumer.override.default.api.timeout.ms=100"
	closing := assert.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer closing.Close()
	go func() {
		for conn, err := closing.Accept(); err == nil; conn, err = closing.Accept() {
			conn.Close()
		}
	}()
	f.Worker["bootstrap.servers"] = closing.Addr().String()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error)
	go func() {
		_, err := f.rt().BehaviourOfFile(ctx, properties(unreachable))
		result <- err
	}()
	f.awaitText(&f.log, "trying again")
	cancel()
	if err := <-result; err == nil || !strings.Contains(err.Error(), "whether it is new") {
		t.Errorf("the result is %v, want no version without the offsets", err)
	}
}

func TestTheStoredBytesOfALaterBehaviour(t *testing.T) {
	f, dir := newFileFixture(t)
	const entry = `{"key":["gregor-behaviour:c",{}],"value":{"behaviour":"0.2","behaviour.v2":"0.12"}}`
	f.runUntilOffsets(release.Behaviour012, wordFile)
	stored := string(assert.Must(os.ReadFile(filepath.Join(dir, "offsets"))))
	assert.Equal(t, stored+" has the entry", strings.Contains(stored, entry), true)
	f.wantBehaviour("with the entry", wordFile, release.Behaviour012)

	f.runUntilOffsets(release.Behaviour012, sink)
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(f.broker.Addr())))
	defer cl.Close()
	committed, _ := assert.Must(kadm.NewClient(cl).FetchOffsets(t.Context(), "connect-c")).Lookup("t", 0)
	assert.Equal(t, "the metadata", committed.Metadata, "gregor-behaviour.v2:0.12,gregor-behaviour:0.2")
}
