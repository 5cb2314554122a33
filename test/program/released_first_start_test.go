// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

// TestReleasedFirstStart opens a killed node with what format version 18 has added: the offsets of a new group that retention waits
// for, and the record of a group with a static member. RELEASED and PROGRAM make one, as for TestReleasedData.
func TestReleasedFirstStart(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(releasedData, "first-start")
	if program := os.Getenv("PROGRAM"); program != "" {
		p, root := newQueueProcess(t)
		p.program = program
		p.start()
		p.wantStatus(0, "", "topic create jobs -p 1 -c gregor.retention.groups=readers")
		p.wantStatus(0, "1\n2\n3\n", "produce jobs")
		p.wantStatus(0, "", "topic trim jobs --before 1 --execute")
		firstRecordOfStaticMember(t, p)
		p.kill()
		assert.NoError(t, os.MkdirAll(folder, 0o755))
		pack(t, root, filepath.Join(folder, os.Getenv("RELEASED")+"-killed.tar.gz"))
	}
	archives, err := filepath.Glob(filepath.Join(folder, "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("no node with a new group: %v", err)
	}

	for _, archive := range archives {
		p, root := newQueueProcess(t)
		unpack(t, archive, root)
		p.start()
		assert.Equal(t, archive+": the first record after the restart", firstRecordOfStaticMember(t, p), "2")
		p.stop()
	}
}

// firstRecordOfStaticMember commits nothing, and would start at the end if the group had no offset.
func firstRecordOfStaticMember(t *testing.T, p *process) string {
	member := client(t, p.addr, kgo.ConsumerGroup("readers"), kgo.InstanceID("a"), kgo.ConsumeTopics("jobs"), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	defer member.Close()
	fetches := member.PollRecords(within(t, time.Minute), 1)
	assert.NoError(t, fetches.Err())
	return string(fetches.Records()[0].Value)
}
