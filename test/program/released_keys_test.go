// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// conflictStatus is the exit status of produce --expect for a condition that does not hold.
const conflictStatus = 3

// TestReleasedKeyIndexes opens directories with what format version 9 has added: a conditional topic and a file of its key index.
// RELEASED and PROGRAM make one, as for TestReleasedData.
func TestReleasedKeyIndexes(t *testing.T) {
	t.Parallel()
	if program := os.Getenv("PROGRAM"); program != "" {
		makeReleasedKeyIndexes(t, program, filepath.Join(releasedData, "keys", os.Getenv("RELEASED")+"-killed.tar.gz"))
	}
	archives, err := filepath.Glob(filepath.Join(releasedData, "keys", "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("no directory with key indexes: %v", err)
	}

	for _, archive := range sampleOfOlder(t, archives) {
		p := newProcess(t)
		unpack(t, archive, p.dir)
		runs := p.keyIndexFiles()
		assert.Equal(t, archive+": files of the index", len(runs), 1)

		p.start()
		p.continueHistory("accounts")
		p.stop()
		if _, err := os.Stat(runs[0]); err != nil {
			t.Errorf("%s: the index was not kept: %v", archive, err)
		}
	}
}

func makeReleasedKeyIndexes(t *testing.T, program, archive string) {
	p := newProcess(t)
	p.program = program
	p.start()
	p.beginHistory("-p 1 -c compression.type=uncompressed")
	// A few large records fill a run, and take little space in the archive.
	p.wantStatus(0, strings.Repeat(strings.Repeat("x", 500_000)+"\n", 70), "produce accounts --key other")
	awaitReleased(t, "the index had a file", func() bool { return len(p.keyIndexFiles()) > 0 })
	p.kill()

	assert.NoError(t, os.MkdirAll(filepath.Dir(archive), 0o755))
	pack(t, p.dir, archive)
}

func TestAConditionalTopicSurvivesALinkAndARestore(t *testing.T) {
	t.Parallel()
	s := newLinkedSites(t)
	s.start()
	s.source.beginHistory("-p 3")
	s.target.wantStatus(0, "", "link create old")
	s.target.wantStatus(0, "", "link sync old")
	assert.Equal(t, "the history in the mirror", s.target.wantStatus(0, "", "consume accounts --key ann"), "opened\npaid\n")

	s.source.wantStatus(0, "", "config set accounts gregor.read.only=true")
	s.target.wantStatus(0, "", "link promote old accounts")
	s.target.wantStatus(0, "", "backup now")
	s.target.continueHistory("accounts")

	s.target.wantStatus(0, "", "restore --topic accounts --as restored")
	s.target.continueHistory("restored")
}

func (p *process) keyIndexFiles() []string {
	return assert.Must(filepath.Glob(filepath.Join(p.dir, "accounts-0", "gregor-keys", "*.keys")))
}

// beginHistory creates a conditional topic in which one key has the offsets 0 and 1.
func (p *process) beginHistory(flags string) {
	p.t.Helper()
	p.wantStatus(0, "", "topic create accounts -c gregor.keys=conditional "+flags)
	p.wantStatus(0, "opened\npaid\n", "produce accounts --key ann --expect none")
}

// continueHistory checks that a topic judges conditions by the records of beginHistory.
func (p *process) continueHistory(topic string) {
	p.t.Helper()
	p.wantStatus(conflictStatus, "again\n", "produce "+topic+" --key ann --expect none")
	p.wantStatus(conflictStatus, "stale\n", "produce "+topic+" --key ann --expect 0")
	p.wantStatus(0, "closed\n", "produce "+topic+" --key ann --expect 1")
	p.wantStatus(0, "opened\n", "produce "+topic+" --key bob --expect none")
	assert.Equal(p.t, "the history in "+topic, p.wantStatus(0, "", "consume "+topic+" --key ann"), "opened\npaid\nclosed\n")
}
