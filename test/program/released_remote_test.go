// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

// ofVersion5 are the programs that wrote their data before format version 6 added restores with gaps.
var ofVersion5 = []string{"bc622309", "6f48fae2"}

// TestReleasedRemoteData opens what format version 5 has added: a store with tiered records and a backup point, and a
// link with a mirror and a promoted topic. To add a release:
//
//	RELEASED=COMMIT PROGRAM=/path/to/gregor go test -run TestReleasedRemoteData ./test/program
func TestReleasedRemoteData(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(releasedData, "remote")
	if program := os.Getenv("PROGRAM"); program != "" {
		s := newLinkedSites(t)
		s.target.program = program
		s.start()
		s.fill()
		s.target.kill()
		s.source.stop()
		pack(t, s.root, filepath.Join(folder, os.Getenv("RELEASED")+"-killed.tar.gz"))
	}
	archives, err := filepath.Glob(filepath.Join(folder, "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("%d stores of released versions, %v", len(archives), err)
	}
	for _, archive := range sampleOfOlder(t, archives) {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			s := newLinkedSites(t)
			unpack(t, archive, s.root)
			s.start()
			s.check()
			if !slices.Contains(ofVersion5, commitOf(archive)) {
				s.checkSalvaged()
			}
		})
	}
}

// linkedSites are a node with a store, and the node from which it has a link. All their files are below root.
type linkedSites struct {
	t              *testing.T
	root           string
	source, target *process
}

func newLinkedSites(t *testing.T) *linkedSites {
	s := &linkedSites{t: t, root: t.TempDir()}
	common := slices.Concat(keepForever, []string{"log.retention.ms=-1"})
	s.source = newProcess(t, common...)
	s.source.dir = filepath.Join(s.root, "source")
	sources := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(sources, "old.properties"), []byte("bootstrap.servers="+s.source.addr), 0o600))
	s.target = newProcess(t, slices.Concat(common, []string{
		"gregor.link.sources.dir=" + sources, "gregor.tier.url=" + filepath.Join(s.root, "store"),
		"gregor.backup.enable=true", "gregor.backup.interval.ms=0", "remote.log.storage.system.enable=true",
		"remote.log.manager.task.interval.ms=100", "log.retention.check.interval.ms=100",
	})...)
	s.target.dir = filepath.Join(s.root, "target")
	return s
}

func (s *linkedSites) start() {
	s.source.start()
	s.target.start()
}

func (s *linkedSites) fill() {
	createReleasedTopics(s.t, s.source.addr, "mirrored", "promoted")
	s.write(s.source, "mirrored", 0, 10)
	s.write(s.source, "promoted", 0, 10)
	s.command(s.target, "link create old --exclude excluded")
	s.command(s.target, "link sync old")
	s.command(s.source, "config set promoted gregor.read.only=true")
	s.command(s.target, "link promote old promoted")

	s.command(s.target, "topic create tiered -p 1 -c remote.storage.enable=true -c local.retention.ms=100")
	s.write(s.target, "tiered", 0, 10)
	admin := kadm.NewClient(client(s.t, s.target.addr))
	awaitReleased(s.t, "the tiered records had left the broker", func() bool {
		starts, err := admin.ListLocalLogStartOffsets(within(s.t, time.Minute), "tiered")
		start, _ := starts.Lookup("tiered", 0)
		return err == nil && start.Offset == 10
	})

	s.salvage()

	s.command(s.target, "topic create deleted -p 1")
	s.write(s.target, "deleted", 0, 10)
	s.command(s.target, "backup now")
	_, err := admin.DeleteTopic(within(s.t, time.Minute), "deleted")
	assert.NoError(s.t, err)
}

// salvage recovers the tiered topic under another name, without a point and while its first batch is damaged.
func (s *linkedSites) salvage() {
	awaitReleased(s.t, "the store had a catalog", func() bool {
		catalogs := assert.Must(filepath.Glob(filepath.Join(s.root, "store", "*", "catalog", "*")))
		return len(catalogs) > 0 && !strings.HasSuffix(catalogs[0], ".partial")
	})

	const inFirstRecord = 65
	metadata, err := kadm.NewClient(client(s.t, s.target.addr)).Metadata(within(s.t, time.Minute), "tiered")
	assert.NoError(s.t, err)
	id := metadata.Topics["tiered"].ID
	objects := assert.Must(filepath.Glob(filepath.Join(s.root, "store", "*", base64.RawURLEncoding.EncodeToString(id[:]), "0", "d", "*")))
	flip(s.t, objects[0], inFirstRecord, 0)
	defer flip(s.t, objects[0], inFirstRecord, 0)

	output, err := s.run(s.target, "restore --without-point --skip-damaged --yes --topic tiered --as salvaged --cluster="+metadata.Cluster)
	if err == nil {
		s.t.Fatalf("the restore reports no gap:\n%s", output)
	}
	s.t.Logf("%s", output)
	s.checkSalvaged()
}

func (s *linkedSites) checkSalvaged() {
	got := offsetsOf(readReleased(s.t, s.target.addr, "salvaged", 0))
	assert.Equal(s.t, "the salvaged offsets", got, []int64{1, 2, 3, 4, 5, 6, 7, 8, 9})
}

func (s *linkedSites) check() {
	s.expect("tiered", 10)

	s.command(s.target, "backup verify --read")
	s.command(s.target, "restore --topic deleted --as restored")
	s.expect("restored", 10)

	s.write(s.target, "promoted", 10, 11)
	s.expect("promoted", 11)

	s.write(s.source, "mirrored", 10, 11)
	s.command(s.target, "link sync old")
	s.expect("mirrored", 11)
}

// command runs a command of the target's program against a node.
func (s *linkedSites) command(node *process, line string) {
	s.t.Helper()
	if output, err := s.run(node, line); err != nil {
		s.t.Fatalf("gregor %s: %v\n%s\n%s", line, err, output, node.log)
	}
}

func (s *linkedSites) run(node *process, line string) ([]byte, error) {
	args := append(strings.Fields(line), "--brokers", node.addr)
	c := exec.CommandContext(within(s.t, 2*time.Minute), cmp.Or(s.target.program, os.Args[0]), args...)
	c.Env = append(os.Environ(), asGregor+"=1")
	_, err := c.StdinPipe() // The command ends when its input does.
	assert.NoError(s.t, err)
	return c.CombinedOutput()
}

// write appends the numbers of a range as records.
func (s *linkedSites) write(node *process, topic string, from, to int) {
	s.t.Helper()
	cl := client(s.t, node.addr)
	for i := from; i < to; i++ {
		produceReleased(s.t, cl, &kgo.Record{Topic: topic, Value: fmt.Append(nil, i)})
	}
}

// expect checks that a topic of the target has the numbers below count.
func (s *linkedSites) expect(topic string, count int) {
	s.t.Helper()
	records := readReleased(s.t, s.target.addr, topic, 0)
	for i, r := range records {
		if string(r.Value) != fmt.Sprint(i) {
			s.t.Errorf("record %d of %s is %q", i, topic, r.Value)
		}
	}
	if len(records) != count {
		s.t.Errorf("%s has %d records, want %d", topic, len(records), count)
	}
}
