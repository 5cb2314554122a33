//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/topics"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestMirrorMakerFromOldKafkas copies from each old release, with a worker in it for the heartbeats.
func TestMirrorMakerFromOldKafkas(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	for _, release := range fixture.OldKafkas {
		t.Run(release, func(t *testing.T) {
			fixture.OwnCluster(t, 1)
			copyFromOldKafka(t, fixture.StartOldKafka(t, release, "auto.create.topics.enable=false"))
		})
	}
}

func copyFromOldKafka(t *testing.T, kafka *fixture.OldKafka) {
	f := &mirrorFlow{t: t, from: site{"old", kafka.Addr}, to: site{"new", fixture.Bootstrap(t)}, topic: "plain", partitions: 3}
	f.source = fixture.Connect(t, kafka.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	f.target = fixture.Connect(t, f.to.addr)
	f.create("plain", 3, nil)
	f.write(100)
	ahead := time.Now().Add(30 * 24 * time.Hour)
	formats := map[string]string{"format0": "0.9.0", "format1": "0.10.2", "again": "0.11.0"}
	for topic, format := range formats {
		f.create(topic, 1, map[string]*string{"message.format.version": &format, "retention.ms": new("-1")})
		f.writeAt(topic, ahead, 5)
	}

	program := f.startInBothClusters()
	f.awaitCount("old.plain", 300)
	for topic := range formats {
		f.awaitCount("old."+topic, 5)
		if got := topics.Setting(t.Context(), f.target, "old."+topic, "retention.ms"); got != "-1" {
			t.Errorf("the copy of %s has retention.ms=%s, want -1", topic, got)
		}
	}
	if got := f.read("old.format1")[0].Timestamp; got.UnixMilli() != ahead.UnixMilli() {
		t.Errorf("the copy has the timestamp %v, want %v", got, ahead)
	}
	f.commitAtEnd("readers")
	f.awaitAtEnd("readers")
	f.await("the source's heartbeats are copied", func() (bool, string) { return len(f.read("old.heartbeats")) > 0, "" })

	// A restart checks every position. Only the topic that was created again, and has outgrown its position, may stop.
	_ = program.Stop(await.Limit) // It ends with the status of the signal.
	_, err := kadm.NewClient(f.source).DeleteTopic(t.Context(), "again")
	fixture.Check(t, err)
	f.create("again", 1, nil)
	for topic := range formats {
		f.writeAt(topic, time.Now(), 8)
	}

	program = f.startInBothClusters()
	f.await("the new topic is noticed", func() (bool, string) {
		return strings.Contains(program.Stderr.String(), "partition again-0 in cluster old"), ""
	})
	f.write(10)
	for topic, want := range map[string]int{"plain": 330, "format0": 13, "format1": 13, "again": 5} {
		f.awaitCount("old."+topic, want)
	}
	f.awaitCopies()
}

// create waits for an earlier topic of that name to be deleted.
func (f *mirrorFlow) create(topic string, partitions int32, settings map[string]*string) {
	f.t.Helper()
	fixture.Check(f.t, await.Success(await.Limit, func() error {
		_, err := kadm.NewClient(f.source).CreateTopic(f.t.Context(), partitions, 1, settings, topic)
		return err
	}))
}

// writeAt has a producer without an id, since the old formats have no place for one.
func (f *mirrorFlow) writeAt(topic string, at time.Time, count int) {
	f.t.Helper()
	var records []*kgo.Record
	for range count {
		records = append(records, &kgo.Record{Topic: topic, Timestamp: at, Value: make([]byte, 200)})
	}
	producer := fixture.Connect(f.t, f.from.addr, kgo.DisableIdempotentWrite(), kgo.UnknownTopicRetries(-1),
		kgo.ProducerBatchCompression(kgo.GzipCompression()))
	defer producer.Close()
	fixture.Check(f.t, producer.ProduceSync(f.t.Context(), records...).FirstErr())
}

func (f *mirrorFlow) startInBothClusters() *fixture.Program {
	file := filepath.Join(f.t.TempDir(), "mirror.properties")
	settings := f.settings("topics=.*\nemit.heartbeats.enabled=true")
	fixture.Check(f.t, os.WriteFile(file, []byte(settings), 0o600))

	program := fixture.Launch(f.t, "mirror", []string{fixture.Cache("gregor"), "connect-mirror-maker", file})
	f.makers = []*fixture.Program{program}
	return program
}

func (f *mirrorFlow) awaitCount(topic string, want int) {
	f.t.Helper()
	f.await(fmt.Sprintf("%s has %d records", topic, want), func() (bool, string) {
		got := len(f.read(topic))
		return got == want, fmt.Sprint(got)
	})
}
