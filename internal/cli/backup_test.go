// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client/backups"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// newBackupRig starts a cluster of one node that takes points on request, with a directory as its store.
func newBackupRig(t *testing.T, store string, opts ...brokertest.Option) *groupRig {
	t.Helper()
	opts = append([]brokertest.Option{brokertest.OnDisk(t)}, opts...)
	for _, s := range []string{
		"gregor.tier.url=" + store, "gregor.backup.enable=true", "gregor.backup.interval.ms=0", "gregor.durable=false",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
		"group.initial.rebalance.delay.ms=0",
	} {
		opts = append(opts, brokertest.Override(s))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return startRig(ctx, t, opts...)
}

func (r *groupRig) clusterID() string {
	r.t.Helper()
	m, err := kadm.NewClient(r.client()).BrokerMetadata(r.ctx)
	assert.NoError(r.t, err)
	return m.Cluster
}

// objects returns the files of a store whose path has a part.
func objects(t *testing.T, store, part string) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(store, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.Contains(filepath.ToSlash(path[len(store):]), part) {
			paths = append(paths, path)
		}
		if errors.Is(err, fs.ErrNotExist) { // The broker deletes objects meanwhile.
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

func TestRestoreOfATopic(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, t.TempDir())
	r.Topic("orders", 2, "retention.ms=86400000")
	r.Topic("scratch", 1, "gregor.backup=false")
	r.produce(r.client(), "orders", "deleted", "a", "b")
	var first kadm.Offsets
	first.AddOffset("orders", 0, 1, -1)
	_, err := kadm.NewClient(r.client()).DeleteRecords(r.ctx, first)
	assert.NoError(r.t, err)
	r.expect("consume orders -g billing -n 1", "0: a$")
	open := r.client(kgo.TransactionalID("till"))
	assert.NoError(r.t, open.BeginTransaction())
	r.produce(open, "orders", "open")
	r.expect("restore --topic orders --as copy", "1: gregor: .* has no points of cluster")
	r.expect("backup now", "0: took point 1: 1 topic, 2 partitions")
	assert.NoError(r.t, open.EndTransaction(r.ctx, kgo.TryCommit))
	r.produce(r.client(), "orders", "later")

	for _, step := range [][2]string{
		{"backup list", `0: POINT TAKEN STATE .* 1 \S+ \S+ complete 1 2 \d+ B These are the points of cluster`},
		{"backup verify --read", "0: point 1 is intact: 1 object"},
		{"backup verify 2", "1: gregor: cluster .* has no point 2"},
		{"backup verify x", `2: gregor: "x" is not the number of a point`},
		{"backup list --cluster ../x", `1: gregor: "../x" is not the id of a cluster`},
		{"restore", "2: gregor: name a topic"},
		{"restore --all --as copy", "2: gregor: --all and --as cannot be used together"},
		{"restore --cancel", "1: gregor: no restore is running"},
		{"restore --topic orders", "1: gregor: topic orders exists. Restore it under another name with --as"},
		{"restore --topic scratch --as copy", `1: gregor: point 1 has no topic "scratch"`},
		{"restore --topic orders --as a/b", "1: gregor: Topic a/b cannot be created"},
		{"restore --topic orders --as copy -r 2", "1: gregor: Topic copy cannot be created: Unable to replicate"},
		{"restore --topic orders --as copy -c nope=1", "1: gregor: Topic copy cannot be created: .*nope"},
		{"restore --topic orders --as copy -c retention.ms=3600000", "1: .*gregor: Retention would delete restored records of copy at once"},
		{"restore --topic orders --as copy --groups --dry-run", `0: .* orders copy 2 1 3 \d+ B would restore topic copy, 1 group from point 1`},
		{"restore --topic orders --as copy --groups", "0: restored topic copy, 1 group from point 1.*kafka-go and kafka-python 2.0.2"},
		{"restore --wait", "0: restored point 1.*kafka-python 2.0.2"},
		{"config show copy", "0: .*retention.ms 86400000"},
	} {
		r.expect(step[0], step[1])
	}
	// The first producer of the original has the same sequence numbers in its log.
	r.produce(r.client(), "copy", "new")
	r.expect("consume copy --committed", "0: a b new$")
	r.expect("consume copy --committed -g billing -n 2", "0: b new$")

	r.expect("backup delete 7", "1: gregor: there is no point 7")
	r.expect("backup delete 1", "1: gregor: No complete point would be left. Use --yes")
	r.expect("backup delete --all --dry-run", "0: would delete 1 point")
	var out bytes.Buffer
	env := &Env{In: strings.NewReader("y\n"), Out: &out, Err: &out, Prompt: true}
	if status := Main(r.ctx, strings.Fields("gregor backup delete 1 -b "+r.Addr()), env); status != 0 {
		t.Errorf("a confirmed deletion has the status %d: %s", status, &out)
	}
	r.expect("backup verify", "1: gregor: .* has no points of cluster")
}

func TestRestoreOfACluster(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	secured := []brokertest.Option{
		brokertest.Override("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		brokertest.Override("super.users=User:ANONYMOUS"),
	}
	old := newBackupRig(t, store, secured...)
	for _, topic := range []string{"jobs", "connect-offsets"} {
		old.Topic(topic, 1)
	}
	old.Topic("_schemas", 1, "cleanup.policy=compact")
	old.produce(old.client(), "jobs", "a", "b", "c")
	schemaRecord := &kgo.Record{Topic: "_schemas", Key: []byte("k"), Value: []byte("schema")}
	assert.NoError(old.t, old.client().ProduceSync(old.ctx, schemaRecord).FirstErr())
	old.expect("consume jobs -g billing -n 2", "0: a b$")
	old.await("kafka-share-groups --reset-offsets --group workers --topic jobs --to-latest --execute", "0: .* workers jobs 0 3")
	old.expect("acl add alice read --topic jobs", "0")
	old.expect("quota set --user alice producer_byte_rate=5000", "0")
	old.expect("config set group:workers share.auto.offset.reset=earliest", "0")
	old.expect("kafka-configs --alter --user alice --add-config SCRAM-SHA-512=[password=secret]", "0")
	old.expect("backup now", "0: took point 1: 3 topics")
	id := old.clusterID()
	old.Kill()

	open := newBackupRig(t, store)
	open.expect("restore --all --cluster="+id, "1: gregor: The point has ACLs, but access control is off")
	r := newBackupRig(t, store, secured...)
	r.Topic("jobs", 1)
	for _, step := range [][2]string{
		{"restore --all", "1: gregor: --all needs --cluster. The store has points of: " + regexp.QuoteMeta(id)},
		{"backup list --cluster other", "1: gregor: .* no points of cluster other. It has points of: " + regexp.QuoteMeta(id)},
		{"backup list --cluster=" + id, "0: .* complete 3 3"},
		{"restore --all --cluster=" + id, "1: gregor: these topics exist: jobs"},
		{"topic delete jobs", "0"},
		{"restore --all --cluster=" + id, "0: restored 2 topics, 2 groups, 1 ACL, 1 user, 1 quota from .* connect-offsets is left out"},
		{"consume jobs -g billing -n 1", "0: c$"},
		{"consume _schemas", "0: schema$"},
		{"kafka-share-groups --describe --group workers", "0: .* workers jobs 0 3 "},
		{"acl list", "0: .* User:alice allow read topic jobs"},
		{"quota list", "0: .* user alice producer_byte_rate 5000"},
		{"user list", "0: .* alice SCRAM-SHA-512"},
		{"config show group:workers", "0: .*share.auto.offset.reset earliest"},
	} {
		r.expect(step[0], step[1])
	}
}

func TestRestoreWithDamagedObjects(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	r := newBackupRig(t, store)
	r.Topic("orders", 1)
	r.produce(r.client(), "orders", "a", "b")
	r.expect("consume orders -g billing -n 1", "0: a$")
	r.expect("backup now", "0: took point 1")
	data, point := objects(t, store, "/d/")[0], objects(t, store, "/points/")[0]
	damage := func(path string, at int) (undo func()) {
		good, err := os.ReadFile(path)
		assert.NoError(r.t, err)
		bad := slices.Clone(good)
		bad[at] ^= 1
		assert.NoError(r.t, os.WriteFile(path, bad, 0o600))
		return func() { assert.NoError(r.t, os.WriteFile(path, good, 0o600)) }
	}
	name := regexp.QuoteMeta(filepath.Base(data))

	undo := damage(point, 20)
	r.expect("restore --topic orders --as copy", "1: gregor: .*points/0+1: it is damaged.* Choose another point")
	undo()
	r.expect("topic delete orders", "0") // Otherwise the object would be repaired from the log.
	undo = damage(data, 70)
	r.expect("backup verify --quick", "0: point 1 has its 1 object, whose records were not read")
	r.expect("backup verify", "1: orders-0: .*"+name+".* has 1 missing or damaged object")
	r.expect("backup verify --quick", "1: orders-0: .*"+name)
	r.expect("backup list", "0: .* damaged 1 1 ")
	r.await("doctor", ".*1 backup point cannot be restored whole")
	assert.NoError(r.t, os.Remove(data))
	r.expect("backup verify", "1: orders-0: .*"+name+".* has 1 missing or damaged object")
	r.expect("restore --topic orders --as copy --groups", "1: .*gregor: the restore cannot go on: copy-0: .*"+name+".* --cancel")
	r.expect("restore --cancel --dry-run", "0: would cancel the restore")

	// Meanwhile the topic is closed to clients, and the point is protected.
	once := r.client(kgo.RequestRetries(0))
	if ends, _ := kadm.NewClient(once).ListEndOffsets(r.ctx, "copy"); !errors.Is(ends.Error(), kerr.OffsetNotAvailable) {
		t.Errorf("the end of a topic that is being restored is %v, want OFFSET_NOT_AVAILABLE", ends)
	}
	r.expect("backup delete 1 --yes", "1: gregor: Point 1 is being restored")
	r.expect("restore --topic orders --as second", "1: gregor: Another restore is running")
	r.Kill()
	undo()
	r.Restart()
	r.expect("restore --wait", "0: restored point 1")
	r.expect("consume copy -g billing -n 1", "0: b$")
}

func TestBackupWithoutItsStore(t *testing.T) {
	t.Parallel()
	plain := newGroupRig(t)
	plain.expect("backup now", "1: gregor: the broker has no store. Set gregor.tier.url")
	plain.expect("backup list", "0: POINT .* Backups are off")

	store := filepath.Join(t.TempDir(), "store")
	r := newBackupRig(t, store, brokertest.Override("gregor.backup.retention.ms=0"))
	r.Topic("orders", 1)
	r.produce(r.client(), "orders", "a")
	r.expect("backup now", "0: took point 1")
	assert.NoError(r.t, os.Rename(store, store+".away"))
	r.expect("backup now", "1: gregor: no point could be taken: .*"+regexp.QuoteMeta(store))
	r.expect("backup list", "0: .* The last point has failed")
	r.expect("restore --topic orders --as copy", "1: gregor: .*"+regexp.QuoteMeta(store))
	r.produce(r.client(), "orders", "b")
	assert.NoError(r.t, os.RemoveAll(store))
	assert.NoError(r.t, os.Rename(store+".away", store))
	r.expect("backup now", "0: took point 2")
	await.Until(t, "the expiry of point 1", func() (bool, string) {
		left := objects(t, store, "/points/")
		return len(left) == 1 && strings.HasSuffix(left[0], "02"), strings.Join(left, " ")
	})

	assert.NoError(r.t, os.Rename(store, store+".lost"))
	r.expect("tier adopt orders --lost", "2: gregor: --lost needs --store")
	r.expect("tier adopt --store", "1: .*add --lost")
	r.expect("tier adopt --store --lost --dry-run", "0: the cluster's store would be .* 1 backup point given up")
	r.expect("tier adopt --store --lost", "0: the cluster's store is .* 1 backup point given up")
	r.expect("backup now", "0: took point 3")
}

func TestBackupRightsAndAudit(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "audit.log")
	r := newBackupRig(t, t.TempDir(), brokertest.Secure(), brokertest.Override("gregor.audit.file="+log))
	admin := r.User("admin")
	r.Topic("orders", 1)
	viewer, nobody := backups.New(r.User("viewer")), backups.New(r.User("nobody"))
	_, err := kadm.NewClient(admin).CreateACLs(r.ctx, kadm.NewACLs().Allow("User:viewer").Clusters().Operations(kadm.OpDescribe))
	assert.NoError(r.t, err)
	_, err = backups.New(admin).Take(r.ctx, nil)
	assert.NoError(r.t, err)
	for _, op := range []backupapi.Op{
		backupapi.List, backupapi.Verify, backupapi.Take, backupapi.Delete, backupapi.Preview, backupapi.Restore, backupapi.Cancel,
	} {
		if _, err := nobody.Ask(r.ctx, backupapi.Request{Op: op}); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("%s without rights gives %v, want a denial", op, err)
		}
		allowed := op == backupapi.List || op == backupapi.Verify
		if _, err := viewer.Ask(r.ctx, backupapi.Request{Op: op}); errors.Is(err, kerr.ClusterAuthorizationFailed) == allowed {
			t.Errorf("%s with Describe gives %v, want it allowed: %t", op, err, allowed)
		}
	}
	for _, req := range []backupapi.Request{
		{Op: backupapi.Restore, ID: 1, Selection: backupapi.Selection{Topic: "orders", As: "copy"}}, {Op: backupapi.Delete, Points: []int64{9}},
	} {
		_, _ = backups.New(admin).Ask(r.ctx, req) // The audit log has the outcomes.
	}
	for _, want := range []string{
		`"User:admin".*"TakeBackup","operation":"Alter".*"succeeded"`, `"User:viewer".*"DeleteBackup".*"denied"`,
		`"Restore".*"resource":"copy","detail":"from orders in point 1 .*"succeeded"`, `"DeleteBackup".*"points 9".*"failed"`,
	} {
		await.Until(t, "the audit record "+want, func() (bool, string) {
			written, _ := os.ReadFile(log) // It may not exist yet.
			return regexp.MustCompile(want).Match(written), string(written)
		})
	}
}

func TestLoweredReplicationFactorIsNamed(t *testing.T) {
	t.Parallel()
	p := &backupapi.Plan{Topics: []backupapi.PlannedTopic{{As: "logs", Replicas: 1}, {As: "orders", Replicas: 2, ReducedFrom: 3}}}
	want := "The replication factor is lowered to 2, the number of brokers in service, for orders (had 3)."
	if got := reducedReplicas(p); got != want {
		t.Errorf("the note is %q, want %q", got, want)
	}
}
