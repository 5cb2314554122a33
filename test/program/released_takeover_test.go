// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
)

const recordsAfterTakeover = "kafka0\nkafka1\nkafka2\ngregor\n"

// TestReleasedTakeover opens directories that were taken over from Kafka, which format version 12 has added: that of a killed node
// that can still go back, and that of a finished takeover. RELEASED and PROGRAM make them, as for TestReleasedData.
func TestReleasedTakeover(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(releasedData, "takeover")
	if program := os.Getenv("PROGRAM"); program != "" {
		makeReleasedTakeover(t, program, filepath.Join(folder, os.Getenv("RELEASED")))
	}
	unfinished := assert.Must(filepath.Glob(filepath.Join(folder, "*-killed.tar.gz")))
	if len(unfinished) == 0 {
		t.Fatal("no directory of a takeover")
	}

	for _, archive := range sampleOfOlder(t, unfinished) {
		p := newProcess(t)
		unpack(t, archive, p.dir)
		linkKafkasSegment(t, p.dir)
		ofKafka := kafkadir.Files(vfs.OS(), p.dir, false)
		continueTakeover(t, p, archive)

		discarded := p.wantLocalStatus(0, "", "takeover undo --yes --data-dir "+p.dir)
		for _, want := range []string{"new records in orders: 2", "new topics: later", "gregor handover"} {
			if !strings.Contains(discarded, want) {
				t.Errorf("%s: going back does not list %q:\n%s", archive, want, discarded)
			}
		}
		assert.Equal(t, archive+": Kafka's files", kafkadir.Files(vfs.OS(), p.dir, true), ofKafka)

		p = newProcess(t)
		unpack(t, archive, p.dir)
		linkKafkasSegment(t, p.dir)
		p.wantLocalStatus(0, "", "takeover finish --yes --data-dir "+p.dir)
		continueTakeover(t, p, archive)

		p = newProcess(t)
		archive = strings.Replace(archive, "-killed", "-finished", 1)
		unpack(t, archive, p.dir)
		continueTakeover(t, p, archive)
		p.wantLocalStatus(1, "", "takeover undo --yes --data-dir "+p.dir)
	}
}

// linkKafkasSegment restores the hard link, which an archive does not keep.
func linkKafkasSegment(t *testing.T, dir string) {
	segment := filepath.Join("orders-0", kafkadir.FirstSegment)
	assert.NoError(t, os.Remove(filepath.Join(dir, "gregor.data", segment)))
	assert.NoError(t, os.Link(filepath.Join(dir, segment), filepath.Join(dir, "gregor.data", segment)))
}

func continueTakeover(t *testing.T, p *process, archive string) {
	_, stored, _ := strings.Cut(string(assert.Must(os.ReadFile(filepath.Join(p.dir, "gregor.data", "meta.properties")))), "cluster.id=")
	id, _, _ := strings.Cut(stored, "\n")
	p.start()
	told := p.wantLocalStatus(0, "", "kafka-cluster cluster-id --bootstrap-server "+p.addr)
	assert.Equal(t, archive+": the id", told, "Cluster ID: "+id+"\n")
	p.wantStatus(0, "newest\n", "produce orders")
	assert.Equal(t, archive+": the records", p.wantStatus(0, "", "consume orders"), recordsAfterTakeover+"newest\n")
	p.stop()
}

func makeReleasedTakeover(t *testing.T, program, prefix string) {
	p, topic := newProcess(t, "gregor.kafka.takeover=true"), [16]byte{1}
	p.program = program
	kafka := kafkadir.Format(t, vfs.OS(), p.dir, 1)
	kafka.Append("meta.properties", []byte(`cluster.id=YWJjZA\=\=`)) // Release 0.7 keeps the backslashes.
	kafka.Metadata(1, kafkadir.Broker(1, p.addr), kafkadir.Topic("orders", topic), kafkadir.TopicSetting("orders", "retention.ms", "-1"),
		kafkadir.Partition(topic, 0, 0, 1))
	kafka.Log("orders-0", topic)
	kafka.Records("orders-0", 0, 0, 3, 0, "kafka")

	p.start()
	p.wantStatus(0, "", "topic create later -p 1")
	p.wantStatus(0, "gregor\n", "produce orders")
	p.kill()
	assert.NoError(t, os.MkdirAll(filepath.Dir(prefix), fs.ModePerm))
	pack(t, p.dir, prefix+"-killed.tar.gz")

	p.start()
	p.stop()
	p.wantLocalStatus(0, "", "takeover finish --yes --data-dir "+p.dir)
	pack(t, p.dir, prefix+"-finished.tar.gz")
}
