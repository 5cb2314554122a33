// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/localgregor"
)

// TestReleasedCandidates opens three nodes with what format version 16 has added: a topic with gregor.flush.replicas=all-but-one, whose
// partition has one candidate after a crash of all nodes. In the archives named former, the topic has lost the setting before the
// crash, and only a snapshot of format version 17 says that it has had it. RELEASED and PROGRAM make them, as for TestReleasedData.
func TestReleasedCandidates(t *testing.T) {
	t.Parallel()
	if program := os.Getenv("PROGRAM"); program != "" {
		name := filepath.Join(releasedData, "candidates", os.Getenv("RELEASED"))
		makeReleasedCandidates(t, program, name+"-killed.tar.gz", false)
		makeReleasedCandidates(t, program, name+"-former-killed.tar.gz", true)
	}
	archives, err := filepath.Glob(filepath.Join(releasedData, "candidates", "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("no cluster with a candidate: %v", err)
	}

	for _, archive := range sampleOfOlder(t, archives) {
		nodes, root := newCandidateNodes(t, "")
		unpack(t, archive, root)

		// The first node was stopped cleanly after the crash, so only the stored metadata knows that it is a candidate.
		nodes[0].start()
		awaitSecondCandidate(t, nodes[0])
		nodes[1].start()
		assert.Equal(t, archive+": the records", nodes[0].wantStatus(0, "", "consume payments -n 3"), "1\n2\n3\n")
	}
}

// newCandidateNodes returns three brokers whose data is below root. The first is also the only controller.
func newCandidateNodes(t *testing.T, program string) (nodes []*process, root string) {
	root = t.TempDir()
	quorum := assert.Must(localgregor.NewQuorum(1))
	for id := 1; id <= 3; id++ {
		p := newProcess(t, "broker.heartbeat.interval.ms=200", "broker.session.timeout.ms=2000")
		p.overrides = slices.Concat(keepForever, p.overrides, quorum.Settings(id, p.addr))
		p.program, p.dir = program, filepath.Join(root, fmt.Sprint(id))
		nodes = append(nodes, p)
	}
	return nodes, root
}

func awaitSecondCandidate(t *testing.T, p *process) {
	t.Helper()
	awaitReleased(t, "the partition waited for a second candidate", func() bool {
		return strings.Contains(p.wantStatus(0, "", "cluster status --json"), "election_waits")
	})
}

func makeReleasedCandidates(t *testing.T, program, archive string, turnsOff bool) {
	nodes, root := newCandidateNodes(t, program)
	for _, p := range nodes {
		if turnsOff {
			p.overrides = append(p.overrides, "metadata.log.max.record.bytes.between.snapshots=1")
		}
		p.start()
	}
	first := nodes[0]
	first.wantStatus(0, "", "topic create payments -p 1 --replicas 3 -c retention.ms=-1 -c min.insync.replicas=2 -c gregor.flush.replicas=all-but-one")
	first.wantStatus(0, "1\n2\n3\n", "produce payments")
	if turnsOff {
		first.wantStatus(0, "", "config set payments --unset gregor.flush.replicas")
	}
	for _, p := range nodes {
		p.kill()
	}

	first.start()
	awaitSecondCandidate(t, first)
	first.stop()
	assert.NoError(t, os.MkdirAll(filepath.Dir(archive), 0o755))
	pack(t, root, archive)
}
