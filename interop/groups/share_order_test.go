//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

// Workers of three libraries keep the order of each key while leaders are killed. All workers append to
// one file, and report a delivery before they acknowledge it, so the file has the true order of events.
func TestShareGroupsKeepTheOrderOfKeys(t *testing.T) {
	t.Parallel()
	c := fixture.StartCluster(t, 3, "group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500",
		"share.coordinator.state.topic.num.partitions=5")
	q := &orderedQueue{
		workQueue: newWorkQueue(t, c), random: seeds.Random(t), journal: filepath.Join(t.TempDir(), "journal"),
		predecessors: map[jobPlace]jobPlace{}, lastOfKey: map[string]jobPlace{},
	}
	q.configure(map[string]string{"gregor.share.order": "key", "gregor.share.retry.delay.ms": "100", "share.delivery.count.limit": "10"})
	q.startWorkers(c.Seeds())
	q.finishAll()

	for kill := range 3 * fixture.Rounds(t) {
		topics := assert.Must(kadm.NewClient(q.cl).ListTopics(t.Context(), shareTopic))
		c.Turn = int(topics[shareTopic].Partitions[int32(kill%sharePartitions)].Leader) + len(c.Nodes) - 1
		q.produceKeyed(3000)
		await.True(t, "the new jobs are under way", func() bool { return len(q.jobs)-q.checkOrder().finished < 2700 })
		t.Logf("a leader is killed with %d unfinished jobs", len(q.jobs)-q.checkOrder().finished)
		c.Kill()
		q.finishAll()
	}
	t.Logf("%d jobs: %+v", len(q.jobs), q.checkOrder())
}

type orderedQueue struct {
	*workQueue
	random       *rand.Rand
	journal      string
	predecessors map[jobPlace]jobPlace
	lastOfKey    map[string]jobPlace // by partition and key
}

// journalLine is what the test needs of a worker's report.
type journalLine struct {
	Step, Library string
	P, O, Count   int
}

func (q *orderedQueue) configure(settings map[string]string) {
	group := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: shareGroup}
	for name, value := range settings {
		group.Configs = append(group.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}

	// A broker answers when it has the change itself.
	for _, broker := range q.cl.DiscoveredBrokers() {
		req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{group}}
		fixture.Check(q.t, kerr.ErrorForCode(assert.Must(req.RequestWith(q.t.Context(), broker)).Resources[0].ErrorCode))
	}
}

func (q *orderedQueue) startWorkers(brokers string) {
	file := assert.Must(os.OpenFile(q.journal, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))
	q.t.Cleanup(func() { file.Close() })

	appending, args := []string{"sh", "-c", `exec "$@" >> "$0"`, q.journal}, []string{brokers, shareGroup, shareTopic}
	for range 2 { // With more workers than partitions, several share each partition.
		fixture.Launch(q.t, "java", slices.Concat(appending, fixture.JavaCommand("ShareWorker"), args))
		fixture.Launch(q.t, "librdkafka", slices.Concat(appending, fixture.Python("share_worker.py"), args))
		q.startFranz(brokers, func(library string, l fixture.Line) {
			if err := json.NewEncoder(file).Encode(journalLine{l.Step, library, l.P, l.O, l.Count}); err != nil {
				q.t.Error(err)
			}
		})
	}
}

func (q *orderedQueue) produceKeyed(n int) {
	jobs := []string{"accept", "accept", "accept", "reject", "retry"}
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Topic: shareTopic, Key: fmt.Append(nil, q.random.IntN(15)), Value: []byte(jobs[q.random.IntN(len(jobs))])}
	}
	fixture.Check(q.t, q.cl.ProduceSync(q.t.Context(), records...).FirstErr())

	for _, r := range records {
		at, key := jobPlace{int(r.Partition), int(r.Offset)}, fmt.Sprintf("%d %x", r.Partition, r.Key)
		if last, exists := q.lastOfKey[key]; exists {
			q.predecessors[at] = last
		}
		q.jobs[at], q.lastOfKey[key] = string(r.Value), at
	}
}

// finishAll adds jobs until each library has got further ones, and waits until no job is missing.
func (q *orderedQueue) finishAll() {
	before := q.checkOrder().deliveries
	await.Until(q.t, "all libraries work", func() (bool, string) {
		now := q.checkOrder()
		if len(q.jobs)-now.finished < 100 {
			q.produceKeyed(100)
		}
		isIdle := func(library string) bool { return now.deliveries[library] == before[library] }
		return !slices.ContainsFunc([]string{"java", "librdkafka", "franz-go"}, isIdle), fmt.Sprint(before, now)
	})

	await.Until(q.t, "no lag", q.caughtUp)
	assert.Equal(q.t, "finished jobs", q.checkOrder().finished, len(q.jobs))
}

type orderProgress struct {
	finished, repeated int
	deliveries         map[string]int // by library
}

// checkOrder fails if a job was delivered before a worker had finished its predecessor.
func (q *orderedQueue) checkOrder() orderProgress {
	text := assert.Must(os.ReadFile(q.journal))
	lines := json.NewDecoder(bytes.NewReader(text[:bytes.LastIndexByte(text, '\n')+1]))
	progress, finished := orderProgress{deliveries: map[string]int{}}, map[jobPlace]bool{}
	for lines.More() {
		var l journalLine
		fixture.Check(q.t, lines.Decode(&l))
		if l.Step != "delivered" {
			continue
		}

		at := jobPlace{l.P, l.O}
		if predecessor, exists := q.predecessors[at]; exists && !finished[predecessor] {
			q.t.Fatalf("%s got %+v before its predecessor %+v was finished", l.Library, at, predecessor)
		}
		progress.deliveries[l.Library]++
		if finished[at] {
			progress.repeated++
		} else if q.jobs[at] != "retry" || l.Count > 1 {
			finished[at] = true
			progress.finished++
		}
	}
	return progress
}
