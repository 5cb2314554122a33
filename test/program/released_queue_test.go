// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/cli"
	"gregor/internal/testing/assert"
)

// TestReleasedQueue opens a killed node with what format version 15 has added: a topic whose retention waits for a group, and a backup
// point of it. Version 17 has added the proof that its partition has lost nothing.
// RELEASED and PROGRAM make one, as for TestReleasedData.
func TestReleasedQueue(t *testing.T) {
	t.Parallel()
	if program := os.Getenv("PROGRAM"); program != "" {
		makeReleasedQueue(t, program, filepath.Join(releasedData, "queue", os.Getenv("RELEASED")+"-killed.tar.gz"))
	}
	archives, err := filepath.Glob(filepath.Join(releasedData, "queue", "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("no node with a queue: %v", err)
	}

	for _, archive := range sampleOfOlder(t, archives) {
		p, root := newQueueProcess(t)
		unpack(t, archive, root)
		p.start()
		p.wantStatus(0, "", "backup verify")

		// All jobs are older than retention.ms, so only the group keeps them.
		assert.Equal(t, archive+": the next job", p.wantStatus(0, "", "consume jobs -g workers -n 1"), "3\n")
		isDeleted := func() bool { return !strings.Contains(p.wantStatus(0, "", "consume jobs"), "3") }
		awaitReleased(t, "the finished jobs were deleted", isDeleted)
		assert.Equal(t, archive+": the unfinished jobs", p.wantStatus(0, "", "consume jobs"), "4\n5\n")

		checkEpochZero(t, p, !slices.Contains([]string{"84f2be6c", "2fc8e161"}, filepath.Base(archive)[:8]))
		p.stop()
	}
}

// checkEpochZero commits the leader epoch 0 for a record of a later epoch, as Sarama's transactions do.
func checkEpochZero(t *testing.T, p *process, isLossless bool) {
	p.wantStatus(0, "6\n7\n", "produce jobs")
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "jobs", At: 6, LeaderEpoch: 0})
	assert.NoError(t, kadm.NewClient(client(t, p.addr)).CommitAllOffsets(within(t, time.Minute), "workers", offsets))

	if isLossless {
		awaitReleased(t, "the jobs before the position were deleted", func() bool { return p.wantStatus(0, "", "consume jobs") == "7\n" })
		return
	}
	awaitReleased(t, "the position was reported", func() bool {
		var notes strings.Builder
		cli.Main(t.Context(), []string{"gregor", "topic", "show", "jobs", "-b", p.addr}, &cli.Env{Out: io.Discard, Err: &notes})
		return strings.Contains(notes.String(), "does not fit the log")
	})
	assert.Equal(t, "the jobs beside an unknown position", p.wantStatus(0, "", "consume jobs"), "4\n5\n6\n7\n")
}

// newQueueProcess returns a node whose data and store are below root.
func newQueueProcess(t *testing.T) (p *process, root string) {
	root = t.TempDir()
	p = newProcess(t, slices.Concat(keepForever, []string{
		"gregor.tier.url=" + filepath.Join(root, "store"), "gregor.backup.enable=true", "gregor.backup.interval.ms=0",
		"log.retention.check.interval.ms=100", "group.initial.rebalance.delay.ms=0",
	})...)
	p.dir = filepath.Join(root, "data")
	return p, root
}

func makeReleasedQueue(t *testing.T, program, archive string) {
	p, root := newQueueProcess(t)
	p.program = program
	p.start()
	p.wantStatus(0, "", "topic create jobs -p 1 -c retention.ms=1 -c gregor.retention.groups=workers -c gregor.retention.finished.ms=1h")
	p.wantStatus(0, "1\n2\n3\n4\n5\n", "produce jobs")
	p.wantStatus(0, "", "consume jobs -g workers -n 2")
	p.wantStatus(0, "", "backup now")
	p.kill()
	assert.NoError(t, os.MkdirAll(filepath.Dir(archive), 0o755))
	pack(t, root, archive)
}
