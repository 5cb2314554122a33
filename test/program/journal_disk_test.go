// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/journal"
	"gregor/internal/broker/storage/segment"
	"gregor/internal/testing/assert"
)

// journalNode has the log directories a and b, each with one partition of the topic events, and their journals in journal.
type journalNode struct {
	*process
	t *testing.T
	// records is the number of acknowledged records in each partition.
	records int
}

func newJournalNode(t *testing.T) *journalNode {
	n := &journalNode{process: newProcess(t), t: t}
	n.overrides = []string{"log.dirs=" + n.path("a") + "," + n.path("b"), "gregor.journal.dir=" + n.path("journal")}
	return n
}

func (n *journalNode) path(name string) string { return filepath.Join(n.dir, name) }

func journalEvent(i int) []byte { return fmt.Appendf(nil, `{"event":%d}`, i) }

// eachLiveEntry visits the records that only the journal of a log directory has durably.
func eachLiveEntry(t *testing.T, dir string, visit func(journal.Entry)) {
	meta := assert.Must(os.ReadFile(filepath.Join(dir, "meta.properties")))
	name := string(regexp.MustCompile(`directory.id=(.*)`).FindSubmatch(meta)[1])
	id := [16]byte(assert.Must(base64.RawURLEncoding.DecodeString(name)))
	binding, err := journal.ReadBinding(vfs.OS(), dir)
	if err != nil {
		binding.Path = filepath.Join(dir, storage.JournalName)
	}

	_, err = journal.ReplayFrom(vfs.OS(), binding.Path, id, binding.First, func(e journal.Entry) error {
		if e.Segment >= 0 {
			visit(e)
		}
		return nil
	})
	if !errors.Is(err, journal.ErrNoHead) {
		assert.NoError(t, err)
	}
}

// fillAndCutPower leaves the last records of both partitions in the journals only.
func (n *journalNode) fillAndCutPower() {
	n.start()
	cl := client(n.t, n.addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	assert.Must(kadm.NewClient(cl).CreateTopic(within(n.t, time.Minute), 2, 1, map[string]*string{"retention.ms": new("-1")}, "events"))
	for live := map[string]bool{}; len(live) < 2; n.records++ {
		clear(live)
		for p, dir := range []string{"a", "b"} {
			produceReleased(n.t, cl, &kgo.Record{Topic: "events", Partition: int32(p), Value: journalEvent(n.records)})
			eachLiveEntry(n.t, n.path(dir), func(journal.Entry) { live[dir] = true })
		}
	}
	n.wantOutput("stop it first", "log", "accept-journal-loss", n.path("a"))
	n.kill()

	eraseUnsynced(n.t, n.path("a"))
	eraseUnsynced(n.t, n.path("b"))
}

// eraseUnsynced does to the segments of a killed node what a power cut could have done.
func eraseUnsynced(t *testing.T, dir string) {
	eachLiveEntry(t, dir, func(e journal.Entry) {
		f := assert.Must(vfs.OS().OpenRW(filepath.Join(dir, e.Log, segment.FileName(e.Segment, segment.LogSuffix))))
		assert.Must(f.WriteAt(make([]byte, len(e.Bytes)), int64(e.Position)))
		assert.NoError(t, f.Close())
	})
}

func (n *journalNode) wantOutput(text string, args ...string) {
	n.t.Helper()
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(), asGregor+"=1")
	assert.Must(cmd.StdinPipe())
	if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), text) {
		n.t.Errorf("gregor %s: %v, want %q in:\n%s", args, err, text, out)
	}
}

func (n *journalNode) wantRefusal(dir string) {
	n.t.Helper()
	n.wantOutput("would accept the loss", "log", "accept-journal-loss", n.path(dir), "--dry-run")
	if status := n.tryStart(); status == 0 || !strings.Contains(n.log.String(), "gregor log accept-journal-loss "+n.path(dir)) {
		n.t.Fatalf("status %d, want a refusal of %s that names the command:\n%s", status, dir, n.log)
	}
}

func (n *journalNode) wantAllRecords() {
	n.t.Helper()
	for p := range int32(2) {
		got := readReleased(n.t, n.addr, "events", p)
		assert.Equal(n.t, "records", len(got), n.records)
		for i, r := range got {
			assert.Equal(n.t, "value", r.Value, journalEvent(i))
		}
	}
}

func TestAnUnmountedJournalDiskCostsNoRecord(t *testing.T) {
	t.Parallel()
	n := newJournalNode(t)
	n.fillAndCutPower()
	n.wantOutput("nothing was changed", "log", "accept-journal-loss", n.path("a"))
	n.wantOutput("has a journal", "log", "verify", n.path("b"))

	assert.NoError(t, os.Rename(n.path("journal"), n.path("unmounted")))
	n.wantOutput("is not a log directory", "log", "accept-journal-loss", n.path("a"), n.path("mistake"))
	n.wantOutput("mount the journal's disk", "doctor", "-b", n.addr, "--metrics", n.addr, "--data", n.path("a"))
	n.wantRefusal("a")

	assert.NoError(t, os.Rename(n.path("unmounted"), n.path("journal")))
	n.overrides = n.overrides[:1] // The old journals are replayed without the setting too.
	n.start()
	n.wantAllRecords()
}

func TestTheOnlyReplicaGoesOnAfterAnAcceptedLoss(t *testing.T) {
	t.Parallel()
	n := newJournalNode(t)
	n.fillAndCutPower()
	assert.NoError(t, os.RemoveAll(n.path("journal")))
	for _, dir := range []string{"a", "b"} {
		n.wantRefusal(dir)
		n.wantOutput("the loss is accepted", "log", "accept-journal-loss", n.path(dir))
	}

	n.start()
	cl := client(t, n.addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for p := range int32(2) {
		produceReleased(t, cl, &kgo.Record{Topic: "events", Partition: p, Value: []byte("new")})
		got := readReleased(t, n.addr, "events", p)
		assert.Equal(t, "the first record", got[0].Value, journalEvent(0))
		assert.Equal(t, "the last record", string(got[len(got)-1].Value), "new")
	}
	n.wantOutput("journal disk of broker 1", "doctor", "--all", "-b", n.addr, "--metrics", n.addr)
}

// The archives have the number of their records in their names. RELEASED and PROGRAM add one, as for TestReleasedData.
func TestReleasedJournalDisk(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(releasedData, "journal-disk")
	if program := os.Getenv("PROGRAM"); program != "" {
		n := newJournalNode(t)
		n.program = program
		n.fillAndCutPower()
		pack(t, n.dir, filepath.Join(dir, fmt.Sprintf("%s-%d.tar.gz", os.Getenv("RELEASED"), n.records)))
	}

	for _, archive := range assert.Must(os.ReadDir(dir)) {
		n := newJournalNode(t)
		_, count, _ := strings.Cut(archive.Name(), "-")
		assert.Must(fmt.Sscanf(count, "%d.tar.gz", &n.records))
		unpack(t, filepath.Join(dir, archive.Name()), n.dir)
		for range 2 {
			n.start()
			n.wantAllRecords()
			n.stop()
		}
	}
}

// A node compresses commits only on a saturated disk. To add an archive, send 2,000 records of 10,000 times x to the 12 partitions
// of the topic events on such a disk, with retention.ms=-1. Kill the node, and set KILLED to its log directory and RELEASED to its commit.
func TestReleasedCompressedCommits(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(releasedData, "compressed")
	if killed := os.Getenv("KILLED"); killed != "" {
		eraseUnsynced(t, killed)
		pack(t, killed, filepath.Join(dir, os.Getenv("RELEASED")+".tar.gz"))
	}

	want := strings.Repeat("x", 10_000)
	for _, archive := range assert.Must(os.ReadDir(dir)) {
		p := newProcess(t)
		unpack(t, filepath.Join(dir, archive.Name()), p.dir)
		p.start()

		intact := 0
		for partition := range int32(12) {
			for _, r := range readReleased(t, p.addr, "events", partition) {
				if string(r.Value) == want {
					intact++
				}
			}
		}
		assert.Equal(t, "records of "+archive.Name(), intact, 2000)
		p.stop()
	}
}
