// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client/backups"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// storeRig is a broker with the topic orders, whose records have their offsets as values, and with a directory as its store.
type storeRig struct {
	*brokertest.Broker
	t        *testing.T
	store    string
	kafka    *kgo.Client
	restores int64
}

// oftenScrubbed has a scrub run every second. Without it none is due during a test.
const oftenScrubbed = "remote.log.manager.task.interval.ms=50"

func newStoreRig(t *testing.T, settings ...string) *storeRig {
	t.Helper()
	r := &storeRig{t: t, store: t.TempDir()}
	opts := []brokertest.Option{brokertest.OnDisk(t)}
	for _, s := range append([]string{
		"gregor.tier.url=" + r.store, "gregor.backup.enable=true", "gregor.backup.interval.ms=0", "gregor.durable=false",
		"remote.log.storage.system.enable=true", "log.retention.check.interval.ms=50", "log.initial.task.delay.ms=0",
	}, settings...) {
		opts = append(opts, brokertest.Override(s))
	}

	r.Broker = brokertest.Start(t, opts...)
	r.kafka = assert.Must(kgo.NewClient(kgo.SeedBrokers(r.Addr()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression())))
	t.Cleanup(r.kafka.Close)
	r.Topic("orders", 1)
	return r
}

// produce writes a batch for each offset in [first, next).
func (r *storeRig) produce(topic string, first, next int) {
	r.t.Helper()
	for i := first; i < next; i++ {
		assert.NoError(r.t, r.kafka.ProduceSync(r.t.Context(), &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(i))}).FirstErr())
	}
}

func (r *storeRig) ask(req backupapi.Request) *backupapi.Response {
	r.t.Helper()
	resp, err := backups.New(r.kafka).Ask(r.t.Context(), req)
	assert.NoError(r.t, err)
	return resp
}

func (r *storeRig) expectRefusal(req backupapi.Request, want string) {
	r.t.Helper()
	if _, err := backups.New(r.kafka).Ask(r.t.Context(), req); err == nil || !strings.Contains(err.Error(), want) {
		r.t.Fatalf("%s gives %v, want %q", req.Op, err, want)
	}
}

func (r *storeRig) status() *backupapi.Status {
	return r.ask(backupapi.Request{Op: backupapi.List}).Status
}

func (r *storeRig) take(wantState string) int64 {
	r.t.Helper()
	p, err := backups.New(r.kafka).Take(r.t.Context(), nil)
	if err != nil || p.State != wantState {
		r.t.Fatalf("the point is %+v (%v), want it %s", p, err, wantState)
	}
	return p.Number
}

func (r *storeRig) problems(point int64) (problems []string) {
	r.t.Helper()
	req := backupapi.Request{Op: backupapi.Verify, Point: point, Read: true}
	for {
		v := r.ask(req).Verified
		problems, req.From = append(problems, v.Problems...), v.Next
		if v.Next.Partition >= int(v.Point.Partitions) {
			return problems
		}
	}
}

func (r *storeRig) awaitStates(want string) {
	r.t.Helper()
	await.Until(r.t, "points that are "+want, func() (bool, string) {
		status := r.status()
		var states []string
		for _, p := range status.Points {
			states = append(states, p.State)
		}
		return strings.Join(states, " ") == want, fmt.Sprintf("%+v", status)
	})
}

// expectRestored restores the topic orders from a point of a cluster, and wants the offsets [first, next).
func (r *storeRig) expectRestored(cluster string, point int64, first, next int) {
	r.t.Helper()
	r.restores++
	selection := backupapi.Selection{Topic: "orders", As: fmt.Sprint("copy", r.restores)}
	selection.Configs = map[string]string{"gregor.backup": "false"}
	r.ask(backupapi.Request{Op: backupapi.Restore, ID: r.restores, Cluster: cluster, Point: point, Selection: selection})
	await.Until(r.t, "the end of the restore", func() (bool, string) {
		restore := r.status().Restore
		return restore.State == backupapi.Done, fmt.Sprintf("%+v", restore)
	})

	r.produce(selection.As, next, next+1) // A restore with too few records then shows as a gap.
	consumer := assert.Must(kgo.NewClient(kgo.SeedBrokers(r.Addr()), kgo.ConsumeTopics(selection.As)))
	defer consumer.Close()
	for first <= next {
		for record := range consumer.PollFetches(r.t.Context()).RecordsAll() {
			if string(record.Value) != strconv.Itoa(first) {
				r.t.Fatalf("point %d has the record %s, want %d", point, record.Value, first)
			}
			first++
		}
	}
}

func (r *storeRig) deleteBelow(topic string, offset int64) {
	r.t.Helper()
	var below kadm.Offsets
	below.AddOffset(topic, 0, offset, -1)
	assert.NoError(r.t, assert.Must(kadm.NewClient(r.kafka).DeleteRecords(r.t.Context(), below)).Error())
}

// tieredTopic creates a topic with ten records, of which nine are only in the store, in an object each.
func (r *storeRig) tieredTopic(name string, settings ...string) {
	r.t.Helper()
	r.Topic(name, 1, append(settings, "remote.storage.enable=true", "local.retention.bytes=1", "internal.segment.bytes=100")...)
	r.produce(name, 0, 10)
	await.Until(r.t, "the deletion of local segments", func() (bool, string) {
		starts, err := kadm.NewClient(r.kafka).ListLocalLogStartOffsets(r.t.Context(), name)
		return err == nil && starts[name][0].Offset == 9, fmt.Sprint(starts, err)
	})
}

// The kinds of files in a store.
const (
	dataFiles     = "*/*/*/d/*"
	manifestFiles = "*/*/*/m/*"
	pointFiles    = "*/points/*"
)

func filesIn(store, kind string) []string {
	return assert.Must(filepath.Glob(filepath.Join(store, kind)))
}

func awaitFiles(t *testing.T, store, kind string, want int) {
	t.Helper()
	await.Until(t, fmt.Sprintf("%d files like %s", want, kind), func() (bool, string) {
		files := filesIn(store, kind)
		return len(files) == want, fmt.Sprint(files)
	})
}

// flipBit damages a file without changing its size or its footer. A second call undoes that.
func flipBit(path string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	content[30] ^= 1
	return os.WriteFile(path, content, 0o600)
}

// loseStore takes all objects away at once.
func loseStore(t *testing.T, store string) {
	t.Helper()
	assert.NoError(t, os.Rename(store, filepath.Join(t.TempDir(), "lost")))
}
