// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node"
	"gregor/internal/cli"
	"gregor/internal/testing/assert"
)

// TestReleasedKeptLogs opens directories with what format version 7 has added: a kept log, an adopted one, a protected topic
// and a tombstone. RELEASED and PROGRAM make one, as for TestReleasedData.
func TestReleasedKeptLogs(t *testing.T) {
	t.Parallel()
	if program := os.Getenv("PROGRAM"); program != "" {
		makeReleasedKeptLogs(t, program, filepath.Join(releasedData, "kept", os.Getenv("RELEASED")+".tar.gz"))
	}
	archives, err := filepath.Glob(filepath.Join(releasedData, "kept", "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("no directory with kept logs: %v", err)
	}

	for _, archive := range sampleOfOlder(t, archives) {
		p := newProcess(t)
		unpack(t, archive, p.dir)
		tombstones := 0
		for r := range assert.Must(node.ReadMetadata(vfs.OS(), p.dir)).Image.Records() {
			if _, is := r.(meta.TombstoneRecord); is {
				tombstones++
			}
		}
		assert.Equal(t, archive+": tombstones", tombstones, 1)

		p.start()
		assert.Equal(t, archive+": adopted records", p.wantStatus(0, "", "consume adopted"), "of first\n")
		p.wantStatus(1, "", "topic delete adopted")
		p.wantStatus(0, "", "cluster kept adopt second --as later")
		assert.Equal(t, archive+": kept records", p.wantStatus(0, "", "consume later"), "of second\n")
		p.stop()
	}
}

// wantStatus runs a command against the process, and returns its output.
func (p *process) wantStatus(want int, input, line string) string {
	p.t.Helper()
	return p.wantLocalStatus(want, input, line+" -b "+p.addr)
}

// wantLocalStatus is wantStatus for a command that connects to no broker.
func (p *process) wantLocalStatus(want int, input, line string) string {
	p.t.Helper()
	var out, errs bytes.Buffer
	args := strings.Fields("gregor " + line)
	if got := cli.Main(p.t.Context(), args, &cli.Env{In: strings.NewReader(input), Out: &out, Err: &errs}); got != want {
		p.t.Fatalf("%s: status %d, want %d\n%s%s", line, got, want, &out, &errs)
	}
	return out.String()
}

// makeReleasedKeptLogs takes a node back to metadata in which two names belong to earlier topics.
func makeReleasedKeptLogs(t *testing.T, program, archive string) {
	p := newProcess(t, "metadata.log.max.record.bytes.between.snapshots=1")
	p.program = program
	metadata, older := filepath.Join(p.dir, "__cluster_metadata-0"), filepath.Join(t.TempDir(), "metadata")
	p.start()
	p.wantStatus(0, "", "topic create first second -p 1")
	p.stop()
	assert.NoError(t, os.CopyFS(older, os.DirFS(metadata)))

	p.start()
	for _, topic := range []string{"first", "second"} {
		p.wantStatus(0, "", "topic delete "+topic)
		p.wantStatus(0, "", "topic create -p 1 "+topic)
		p.wantStatus(0, "of "+topic+"\n", "produce "+topic)
	}
	p.stop()
	assert.NoError(t, os.RemoveAll(metadata))
	assert.NoError(t, os.CopyFS(metadata, os.DirFS(older)))
	p.wantStatus(0, "", "cluster repair-metadata "+p.dir)

	p.start()
	p.wantStatus(0, "", "cluster kept adopt first --as adopted -c gregor.protected=true")
	p.wantStatus(0, "", "topic delete first")
	p.wantStatus(0, "", "topic create last -p 1")
	p.stop()
	assert.NoError(t, os.MkdirAll(filepath.Dir(archive), 0o755))
	pack(t, p.dir, archive)
}
