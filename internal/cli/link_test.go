// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/brokertest"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/service/linksource"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// newTarget returns a rig for a node that can reach this one by the links "old" and "other", and a function that restarts it.
// The nodes of brokertest have no client for sources.
func (r *groupRig) newTarget(settings ...string) (target *groupRig, restart func(whileStopped ...func())) {
	r.t.Helper()
	sources := r.t.TempDir()
	for _, file := range []string{"old.properties", "other.properties"} {
		assert.NoError(r.t, os.WriteFile(filepath.Join(sources, file), []byte("bootstrap.servers="+r.addr+"\n"), 0o600))
	}
	addr, err := freeport.Addr()
	assert.NoError(r.t, err)
	settings = append([]string{"gregor.link.sources.dir=" + sources}, settings...)
	settings = append(settings, "log.dirs="+r.t.TempDir(), "listeners=PLAINTEXT://"+addr,
		"gregor.http.listener=none", "gregor.durable=false")
	var b *broker.Broker
	start := func() {
		b, err = broker.New(broker.Config{Overrides: settings, Log: slog.NewTextHandler(r.t.Output(), nil)})
		assert.NoError(r.t, err)
		b.Services().SetLinkSources(linksource.Open)
		assert.NoError(r.t, b.Start(r.ctx))
	}
	start()
	r.t.Cleanup(func() { assert.NoError(r.t, b.Stop()) })
	return &groupRig{addr: addr, t: r.t, ctx: r.ctx}, func(whileStopped ...func()) {
		assert.NoError(r.t, b.Stop())
		for _, do := range whileStopped {
			do()
		}
		start()
	}
}

// fill writes 1,000 records of 1,000 bytes to the topic orders.
func (r *groupRig) fill() {
	r.t.Helper()
	r.expect("kafka-producer-perf-test --topic orders --num-records 1000 --record-size 1000 --throughput -1", "0: ")
}

// records returns the values of the first n records of the topic orders, which must have no gaps.
func (r *groupRig) records(n int) (values []string) {
	r.t.Helper()
	cl := r.client(kgo.ConsumeTopics("orders"))
	for len(values) < n {
		fetches := cl.PollFetches(r.ctx)
		assert.NoError(r.t, fetches.Err())
		for record := range fetches.RecordsAll() {
			if len(values) == n {
				break
			}
			if record.Offset != int64(len(values)) {
				r.t.Fatalf("offset %d follows %d records", record.Offset, len(values))
			}
			values = append(values, string(record.Value))
		}
	}
	return values
}

func TestLinkBetweenTieredTopics(t *testing.T) {
	t.Parallel()
	withStore := func() []string {
		return []string{
			"remote.log.storage.system.enable=true", "gregor.tier.url=" + t.TempDir(),
			"log.retention.check.interval.ms=100", "remote.log.manager.task.interval.ms=100",
		}
	}
	const tiering, onlyInStore = "remote.storage.enable=true local.retention.ms=1", `0: .*"local_start": [1-9]`
	source := newGroupRig(t, withStore()...)
	source.Topic("orders", 1, append(strings.Fields(tiering), "segment.bytes=1048576")...)
	source.fill()
	source.fill()
	source.await("tier status --json", onlyInStore)

	target, restart := source.newTarget(withStore()...)
	target.expect("link create old", "0: .*orders")
	target.expect("config set orders "+tiering, "0: ")
	target.await("tier status --json", onlyInStore)
	restart()
	source.fill()
	source.expect("config set orders gregor.read.only=true", "0: ")
	target.expect("link promote old orders", "0: .*kafka-go and kafka-python 2.0.2")
	target.produce(target.client(), "orders", "new")

	want := source.records(3000)
	for offset, got := range target.records(len(want)) {
		if got != want[offset] {
			t.Fatalf("offset %d has %.20q, want %.20q", offset, got, want[offset])
		}
	}
	target.expect("tier verify --read", "0: checked")
}

func TestLinkKeepsToItsRate(t *testing.T) {
	t.Parallel()
	source := newGroupRig(t)
	source.Topic("orders", 1)
	source.fill()
	target, _ := source.newTarget("gregor.link.bytes.per.second=300000")
	began := time.Now()
	target.expect("link create old", "0: ")
	target.await("kafka-get-offsets --topic orders", "0: orders:0:1000$")
	if took := time.Since(began); took < 2*time.Second {
		t.Errorf("1 MB is copied in %v at 300 KB a second", took)
	}
}

func TestLinkPermissionsAndAudit(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "audit.log")
	b := brokertest.Start(t, brokertest.Secure(), brokertest.OnDisk(t), brokertest.Override("gregor.audit.file="+log))
	owner, viewer, nobody := b.User("admin"), b.User("viewer"), b.User("nobody")
	ask := func(cl *kgo.Client, action linkstatus.Action) error {
		_, err := admin.AskLinks(t.Context(), cl, linkstatus.Request{Action: action, Link: "old", Topics: []string{"orders"}})
		return err
	}
	_, err := kadm.NewClient(owner).CreateACLs(t.Context(), kadm.NewACLs().Allow("User:viewer").Clusters().Operations(kadm.OpDescribe))
	if err != nil {
		t.Fatal(err)
	}
	for _, action := range []linkstatus.Action{
		linkstatus.Status, linkstatus.ReadAccess, linkstatus.Create, linkstatus.Delete, linkstatus.Sync,
		linkstatus.Pause, linkstatus.Resume, linkstatus.Promote, linkstatus.Failover, linkstatus.Check, linkstatus.Alter,
	} {
		if err := ask(nobody, action); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("%s without permissions gives %v, want a denial", action, err)
		}
		allowed := action == linkstatus.Status
		if err := ask(viewer, action); errors.Is(err, kerr.ClusterAuthorizationFailed) == allowed {
			t.Errorf("%s with Describe gives %v, want it allowed: %t", action, err, allowed)
		}
	}
	await.Until(t, "a denied change is audited", func() (bool, string) {
		text, _ := os.ReadFile(log)
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, "AlterLink") && strings.Contains(line, "User:viewer") && strings.Contains(line, "denied") {
				return true, ""
			}
		}
		return false, string(text)
	})
}

func TestLinkNamesWhatItDoesNotCopy(t *testing.T) {
	t.Parallel()
	source := newGroupRig(t)
	for _, topic := range []string{"orders", "payments", "tmp"} {
		source.Topic(topic, 1)
	}
	target, _ := source.newTarget()
	target.expect("topic create payments -p 1", "0: ")
	target.expect("link create old --exclude t.*", "0: .*except t")
	target.expect("link sync old", "1: .*Topic payments is not copied")
	target.await("doctor", ".*Link old does not copy payments")

	target.expect("link alter old", "1: .*name a change")
	target.expect("link alter old --exclude *", "1: .*no regular expression")
	target.expect("link alter old --remove-exclude tmp", "1: .*not among")
	target.expect("link alter old --exclude payments", "0: .*except payments or t")
	target.expect("link sync old", "0: .*caught up: 1 topic")
	target.expect("link alter old --remove-exclude t.* --remove-exclude payments", "0: ")
	target.expect("link sync old", "1: .*Topic payments is not copied")
	target.expect("link failover old --yes", "1: failed over to orders, tmp.*done, but incomplete: Topic payments")
}

func TestLinkSyncsAGroupOfTwoLinks(t *testing.T) {
	t.Parallel()
	source := newGroupRig(t)
	target, _ := source.newTarget()
	for _, name := range []string{"old", "other"} {
		source.Topic(name, 1)
		source.produce(source.client(), name, "a", "b")
		source.expect("group seek billing --to start --execute -t "+name, "0: ")
		target.expect("link create "+name+" --topics "+name, "0: ")
	}
	target.expect("link sync other billing --stopped", "0: ")

	source.expect("group seek billing --to end --execute", "0: ")
	target.expect("link sync old billing --stopped", "0: ")
	target.expect("kafka-consumer-groups --describe --group billing", "0: .*billing old 0 2 .*billing other 0 2 ")
}

func TestLinkLeavesNothingBehindOnTheWayBack(t *testing.T) {
	t.Parallel()
	// The primary's source is known only once the standby runs.
	sources := t.TempDir()
	primary, _ := newGroupRig(t).newTarget("gregor.link.sources.dir=" + sources)
	standby, _ := primary.newTarget()
	assert.NoError(primary.t, os.WriteFile(filepath.Join(sources, "back.properties"), []byte("bootstrap.servers="+standby.addr), 0o600))
	for _, topic := range []string{"orders", "_schemas"} {
		primary.expect("topic create -p 1 "+topic, "0: ")
	}
	standby.expect("link create old --schemas", "0: ")
	standby.expect("link sync old", "0: ")
	standby.expect("link failover old --yes", "0: ")
	standby.expect("topic create -p 1 later", "0: ")

	primary.expect("link create back --reverse", "0: ")
	primary.expect("link sync back", "1: .*Topic _schemas is not copied")
	primary.expect("link alter back --schemas", "0: ")
	primary.expect("link sync back", "0: .*3 topics")
	standby.expect("link sync old", "0: ")
	for _, topic := range []string{"orders", "_schemas", "later"} {
		standby.expect("config set "+topic+" gregor.read.only=true", "0: ")
	}
	primary.expect("link promote back", "0: .*orders: The source's topic is read-only")

	standby.expect("link sync old", "1: .*Topic later is not copied.*Topic orders is not copied. It has moved back")
	standby.expect("link failover old --yes", "1: .*incomplete.*moved back")
}
