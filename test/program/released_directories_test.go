// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

const (
	checkpointFile = "00000000000000000000.recovery-checkpoint.deleted"
	// fillerRecords of fillerBytes each make a log large enough for a recovery checkpoint.
	fillerRecords, fillerBytes = 3, 400_000
)

// TestReleasedLossesAndCheckpoints opens a killed node with what format version 11 has added: the list of its two directories, loss
// markers, an accepted loss and a recovery checkpoint. RELEASED and PROGRAM make one, as for TestReleasedData.
func TestReleasedLossesAndCheckpoints(t *testing.T) {
	t.Parallel()
	if program := os.Getenv("PROGRAM"); program != "" {
		makeReleasedDirectories(t, program, filepath.Join(releasedData, "directories", os.Getenv("RELEASED")+"-killed.tar.gz"))
	}
	archives, err := filepath.Glob(filepath.Join(releasedData, "directories", "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("no node with two directories: %v", err)
	}

	for _, archive := range sampleOfOlder(t, archives) {
		p := newTwoDirectoryProcess(t)
		unpack(t, archive, p.dir)
		p.start()

		want := "committed\n" + strings.Repeat(strings.Repeat("x", fillerBytes)+"\n", fillerRecords) + "after the checkpoint\n"
		if got := p.wantStatus(0, "", "consume orders --committed"); got != want {
			t.Errorf("%s: the committed records are %d bytes, not %d: %.40q", archive, len(got), len(want), got)
		}
		// A recovery removes a checkpoint that it cannot use, and the next one is written ten seconds later.
		assert.Equal(t, archive+": recovery checkpoints", len(p.filesOf("orders-0", checkpointFile)), 1)

		assert.Equal(t, archive+": a key that is newer than the loss", p.wantStatus(0, "", "consume lost --key bob --last 1"), "new\n")
		p.wantStatus(1, "second owner\n", "produce lost --key alice --expect none")
		p.wantStatus(0, "second owner\n", "produce accepted --key alice --expect none")
		p.stop()
	}
}

func newTwoDirectoryProcess(t *testing.T) *process {
	p := newProcess(t, "transaction.state.log.num.partitions=1")
	p.overrides = append(p.overrides, "log.dirs="+filepath.Join(p.dir, "a")+","+filepath.Join(p.dir, "b"))
	return p
}

// filesOf returns the files of a partition that match a pattern, in whichever directory the partition is.
func (p *process) filesOf(partition, pattern string) []string {
	return assert.Must(filepath.Glob(filepath.Join(p.dir, "*", partition, pattern)))
}

func makeReleasedDirectories(t *testing.T, program, archive string) {
	p := newTwoDirectoryProcess(t)
	p.program = program
	p.start()
	damaged := []string{"lost", "accepted"}
	for _, topic := range damaged {
		p.wantStatus(0, "", "topic create "+topic+" -p 1 -c gregor.keys=conditional -c cleanup.policy=compact -c compression.type=uncompressed")
		for _, record := range []string{"bob:old", "alice:OWNED-BY-ANN", "bob:new"} {
			p.wantStatus(0, record+"\n", "produce "+topic+" -K :")
		}
	}
	p.stop()

	for _, topic := range damaged {
		segment := p.filesOf(topic+"-0", "*.log")[0]
		content := bytes.Replace(assert.Must(os.ReadFile(segment)), []byte("BY-ANN"), []byte("BY-ANM"), 1)
		assert.NoError(t, os.WriteFile(segment, content, 0o644))
	}
	p.start()
	for _, topic := range damaged {
		p.wantStatus(0, "", "consume "+topic) // The read finds the damage.
	}
	p.wantStatus(0, "", "topic accept-loss accepted --execute")

	fillPastACheckpoint(t, p)
	p.kill()
	assert.NoError(t, os.MkdirAll(filepath.Dir(archive), 0o755))
	pack(t, p.dir, archive)
}

// fillPastACheckpoint writes an aborted and a committed transaction that only the checkpoint describes, and a record behind it.
func fillPastACheckpoint(t *testing.T, p *process) {
	p.wantStatus(0, "", "topic create orders -p 1 -c compression.type=uncompressed -c retention.ms=-1")
	ctx, producer := within(t, time.Minute), client(t, p.addr, kgo.TransactionalID("released"))
	transact := func(value string, end kgo.TransactionEndTry) {
		assert.NoError(t, producer.BeginTransaction())
		assert.NoError(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr())
		assert.NoError(t, producer.EndTransaction(ctx, end))
	}
	transact("aborted", kgo.TryAbort)
	transact("committed", kgo.TryCommit)

	p.wantStatus(0, strings.Repeat(strings.Repeat("x", fillerBytes)+"\n", fillerRecords), "produce orders")
	awaitReleased(t, "the log had a checkpoint", func() bool { return len(p.filesOf("orders-0", checkpointFile)) > 0 })
	p.wantStatus(0, "after the checkpoint\n", "produce orders")
}
