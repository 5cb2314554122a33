//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/interop/fixture"
)

const journalFolder = "gregor-journal"

// TestEarlierReleasesRefuseACrashedDirectory: segments may lack records until the journal is replayed, so a program
// that does not know the journal must not open them. After a clean stop, it refuses the records of the raised level.
// The last releases replay the journal themselves.
func TestEarlierReleasesRefuseACrashedDirectory(t *testing.T) {
	t.Parallel()
	commits := releases(t)
	for _, commit := range fixture.Cases(commits[:1:1], commits[1:]...) {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			s := fixture.NewServer(t)
			old, current := fixture.Cache("gregor-"+commit), s.Program
			s.Program = old
			startFully(t, s)
			s.Stop()
			s.Program = current
			topic, records := crashWithJournal(t, s)

			if commit == commits[len(commits)-1] {
				wantRefusedStart(t, s, old, "meta.properties")
				startFully(t, s)
				s.Stop()
				wantRefusedStart(t, s, old, "unknown metadata record")
			} else {
				s.Program = old
			}

			startFully(t, s)
			fixture.SetBootstrap(t, s.Addr)
			fixture.WantNumbers(t, topic, records)
		})
	}
}

// TestKafkaRefusesADirectoryWithAJournal uses a directory that Kafka has formatted, and on which it starts once the journal is gone.
func TestKafkaRefusesADirectoryWithAJournal(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts Kafka twice")
	}
	t.Parallel()
	s := fixture.NewServer(t)
	crashWithJournal(t, s)
	k := fixture.NewKafka(t)
	journal := filepath.Join(k.Data(), journalFolder)
	fixture.Check(t, os.CopyFS(journal, os.DirFS(filepath.Join(s.Dir, "data", journalFolder))))
	if fixture.JavaTool(t, "", "kafka.Kafka", k.File()).Status == 0 {
		t.Error("Kafka ends with status 0")
	}
	fixture.Check(t, os.RemoveAll(journal))
	k.Start(t)
	k.Stop(t)
}

// startFully starts a node and waits for the end of its start. A node listens earlier, and a stop before the end is not clean.
func startFully(t *testing.T, s *fixture.Server) {
	t.Helper()
	s.Launch()
	fixture.Check(t, s.AwaitStart(t.Context()))
}

// crashWithJournal starts a node, writes numbers until its journal is in use, and kills it.
func crashWithJournal(t *testing.T, s *fixture.Server) (topic string, records int) {
	t.Helper()
	startFully(t, s)
	topic = fixture.Name(t, "")
	_, err := site{"gregor", s.Addr}.admin(t).CreateTopic(t.Context(), 1, 1, nil, topic)
	fixture.Check(t, err)
	producer := fixture.Connect(t, s.Addr, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0))
	for marked := false; !marked || records < 100; records++ {
		if records == 10_000 {
			t.Fatal("the directory has no journal")
		}
		fixture.Check(t, producer.ProduceSync(t.Context(), kgo.StringRecord(strconv.Itoa(records))).FirstErr())
		properties, err := os.ReadFile(filepath.Join(s.Dir, "data", "meta.properties"))
		fixture.Check(t, err)
		// The mark becomes 3 once the journal may have compressed commits.
		marked = strings.Contains(string(properties), "version=2") || strings.Contains(string(properties), "version=3")
	}
	s.Kill()
	return topic, records
}
