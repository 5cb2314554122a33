// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// TestTieredQuickStart follows the quick start of Kafka's chapter on tiered storage, with shorter intervals.
func TestTieredQuickStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	opts := []brokertest.Option{brokertest.OnDisk(t)}
	for _, setting := range []string{
		"remote.log.storage.system.enable=true", "remote.log.metadata.manager.listener.name=PLAINTEXT",
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.storage.manager.class.path=/kafka/storage/build/libs/kafka-storage-4.4.0-test.jar",
		"remote.log.storage.manager.impl.prefix=rsm.config.", "remote.log.metadata.manager.impl.prefix=rlmm.config.",
		"rsm.config.dir=" + dir, "rlmm.config.remote.log.metadata.topic.replication.factor=1",
		"log.retention.check.interval.ms=100", "remote.log.manager.task.interval.ms=100", "gregor.durable=false",
		"gregor.audit.file=" + filepath.Join(dir, "audit.log"),
	} {
		opts = append(opts, brokertest.Override(setting))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	r := startRig(ctx, t, opts...)
	r.Topic("plain", 1)
	r.expect("kafka-topics --create --topic tieredTopic --config remote.storage.enable=true --config local.retention.ms=100 "+
		"--config retention.ms=3600000 --config segment.bytes=1048576 --config file.delete.delay.ms=100", "0: ")
	r.expect("kafka-producer-perf-test --topic tieredTopic --num-records 1200 --record-size 1024 --throughput -1", "0: ")
	r.await("tier status tieredTopic", `0: PARTITION .* 0 1 0 1200 1200 1200 `)
	objects, err := filepath.Glob(filepath.Join(dir, "kafka-tiered-storage", "*", "*", "0", "d", "*"))
	assert.NoError(r.t, err)
	for _, step := range [][2]string{
		{"kafka-console-consumer --topic tieredTopic --from-beginning --max-messages 1 --formatter-property print.offset=true", "0: Offset:0 "},
		{"tier status", `0: TOPIC USE .* tieredTopic tiered 1 .* The store is .*kafka-tiered-storage`},
		{"tier status --json", `0: \{ "brokers": .*"local_start": 1200`},
		{"tier status plain", "1: gregor: topic plain is not tiered"},
		{"tier status none", "1: gregor: there is no such topic"},
		{"tier verify --read", fmt.Sprintf("0: checked %d objects? of 1 partition", len(objects))},
		{"tier adopt", "2: gregor: name a topic, or use --store"},
		{"tier adopt --store", "0: the cluster's store is "},
		{"tier adopt tieredTopic", "0: .*nothing to adopt"},
		{"config set tieredTopic remote.storage.enable=false", "1: .*remote.log.delete.on.disable=true"},
		{"config set tieredTopic remote.log.copy.disable=true local.retention.ms=-2 local.retention.bytes=-2", "0: "},
	} {
		r.expect(step[0], step[1])
	}
	await.Until(t, "the adoption is audited", func() (bool, string) {
		log, _ := os.ReadFile(filepath.Join(dir, "audit.log"))
		return strings.Contains(string(log), `"request":"AdoptStore"`), string(log)
	})
	families, err := r.Services().Metrics().(prometheus.Gatherer).Gather()
	assert.NoError(r.t, err)
	values := map[string]float64{}
	for _, f := range families {
		values[f.GetName()] = f.GetMetric()[0].GetCounter().GetValue() + f.GetMetric()[0].GetGauge().GetValue()
	}
	for _, name := range []string{"remotecopybytes_total", "remotefetchbytes_total", "remotelogsizebytes"} {
		if values["kafka_server_brokertopicmetrics_"+name] == 0 {
			t.Errorf("the metric %s is missing, or zero", name)
		}
	}
	assert.NoError(r.t, os.Remove(objects[0]))
	r.expect("tier verify tieredTopic", "1: .*tieredTopic-0: from offset 0 on: .*does not exist gregor: found 1 problem")
	r.await("doctor", "1: .*Objects in the store are missing or damaged")
	r.expect("config set tieredTopic remote.storage.enable=false remote.log.delete.on.disable=true", "0: ")
	r.await("tier status", "0: TOPIC USE PARTITIONS LOCAL REMOTE OBJECTS TO UPLOAD The store")
	r.expect("kafka-topics --delete --topic tieredTopic", "0:")
}
