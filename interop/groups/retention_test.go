//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// A share group and a consumer group of each of Java and Python are named by a topic. All workers stop for ten times
// retention.ms while each broker is killed. Afterwards every group gets every job, and the topic becomes empty.
func TestRetentionWaitsForStoppedWorkers(t *testing.T) {
	t.Parallel()
	const topic, partitions, retention, jobsPerStep = "jobs", 3, 2 * time.Second, 300
	c := fixture.StartCluster(t, 3, "log.retention.check.interval.ms=300", "share.coordinator.state.topic.num.partitions=5",
		"group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500",
		"group.share.min.record.lock.duration.ms=5000", "group.share.record.lock.duration.ms=5000",
		"group.share.min.session.timeout.ms=10000", "group.share.session.timeout.ms=10000",
		"group.consumer.min.session.timeout.ms=10000", "group.consumer.session.timeout.ms=10000")
	cl, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.Seeds(), ",")...), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.AlwaysRetryEOF(), kgo.UnknownTopicRetries(-1))
	fixture.Check(t, err)
	t.Cleanup(cl.Close)
	admin := kadm.NewClient(cl)
	assert.Must(admin.CreateTopic(t.Context(), partitions, -1, map[string]*string{
		"retention.ms":            new(fmt.Sprint(retention.Milliseconds())),
		"gregor.retention.groups": new("java-shared,python-shared,java,python"),
	}, topic))

	var jobs []jobPlace
	produce := func() {
		records := make([]*kgo.Record, jobsPerStep)
		for i := range records {
			records[i] = &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "%d|job", len(jobs)+i)}
		}
		fixture.Check(t, cl.ProduceSync(t.Context(), records...).FirstErr())
		for _, r := range records {
			jobs = append(jobs, jobPlace{int(r.Partition), int(r.Offset)})
		}
	}
	kept := func() (records int64) {
		starts, startErr := admin.ListStartOffsets(t.Context(), topic)
		if startErr != nil || starts.Error() != nil {
			return -1
		}
		records = int64(len(jobs))
		starts.Each(func(o kadm.ListedOffset) { records -= o.Offset })
		return records
	}

	got := map[string]map[jobPlace]bool{"java-shared": {}, "python-shared": {}, "java": {}, "python": {}}
	work := func() {
		brokers := "bootstrap=" + c.Seeds()
		workers := map[string]*fixture.Program{
			"java-shared":   fixture.Launch(t, "java", append(fixture.JavaCommand("ShareWorker"), c.Seeds(), "java-shared", topic)),
			"python-shared": fixture.Launch(t, "librdkafka", append(fixture.Python("share_worker.py"), c.Seeds(), "python-shared", topic)),
			"java":          fixture.Java.Start(t, "group", brokers, "group=java", "topic="+topic, "strategy=consumer"),
			"python":        fixture.Confluent.Start(t, "group", brokers, "group=python", "topic="+topic, "strategy=eager"),
		}
		for group, worker := range workers {
			await.Until(t, group+" gets all jobs", func() (bool, string) {
				for len(worker.Lines) > 0 {
					if l := <-worker.Lines; l.Step == "delivered" || l.Len > 0 {
						got[group][jobPlace{l.P, l.O}] = true
					}
				}
				return len(got[group]) == len(jobs), fmt.Sprintf("%d of %d\n%s", len(got[group]), len(jobs), &worker.Stderr)
			})
		}
		await.Until(t, "the finished jobs are deleted", func() (bool, string) { n := kept(); return n == 0, fmt.Sprint(n, " are left") })
		for _, worker := range workers {
			worker.Kill()
		}
	}

	produce()
	work()
	for range fixture.Rounds(t) {
		before := len(jobs)
		for range c.Nodes {
			produce()
			c.Kill()
		}
		time.Sleep(10 * retention)
		assert.Equal(t, "jobs that wait after the outage", kept(), int64(len(jobs)-before))
		work()
	}
}
