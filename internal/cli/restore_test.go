// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client/backups"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func withSettings(settings ...string) (opts []brokertest.Option) {
	for _, s := range settings {
		opts = append(opts, brokertest.Override(s))
	}
	return opts
}

// damageFirstBatch changes a byte that the checksum of an object's first batch covers.
func damageFirstBatch(t *testing.T, path string) {
	t.Helper()
	object := assert.Must(os.ReadFile(path))
	object[64] ^= 1
	assert.NoError(t, os.WriteFile(path, object, 0o600))
}

func TestRestoreFromADamagedStoreThatIsOnlyRead(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := newBackupRig(t, store, withSettings("log.retention.ms=-1", "min.insync.replicas=2")...)
	old.Topic("orders", 2)
	old.Topic("scratch", 1, "gregor.backup=false")
	old.produce(old.client(), "orders", "a", "b", "c")
	healthyRecord := &kgo.Record{Topic: "orders", Partition: 1, Value: []byte("healthy")}
	assert.NoError(old.t, old.client().ProduceSync(old.ctx, healthyRecord).FirstErr())
	old.expect("backup now", "0: took point 1")
	of := " --cluster=" + old.clusterID()
	old.Kill()
	damageFirstBatch(t, objects(t, store, "/0/d/")[0])
	before := objects(t, store, "")

	r := startRig(old.ctx, t, append(withSettings("gregor.restore.url="+store, "gregor.durable=false"), brokertest.OnDisk(t))...)
	for _, step := range [][2]string{
		{"backup list" + of, "0: .* complete 1 2"},
		{"backup verify --read" + of, "1: orders-0: "},
		{"backup now", "1: gregor: the broker has no store"},
		{"restore --all --store s3://x" + of, "1: gregor: --store is restore, backup or tier"},
		{"restore --all --store tier" + of, "1: gregor: broker 1 has no gregor.tier.url"},
		{"restore --all --without-point --point 1", "2: gregor: --without-point and --point cannot"},
		{"restore --all" + of, "1: scratch is left out.* retention.ms=-1 was the cluster's default.* cannot go on.* --skip-damaged"},
		{"restore --wait --skip-damaged", "1: restored point 1 .* but: orders-0: offsets 0 to 0 are missing.* open, but incomplete"},
		{"consume orders -p 0", "0: b c$"},
		{"consume orders -p 1", "0: healthy$"},
		{"config show orders", "0: .*min.insync.replicas 2 .*retention.ms -1"},
	} {
		r.expect(step[0], step[1])
	}

	r.Kill()
	r.Restart()
	r.expect("restore --wait --json", `1: .*"first": 0, "last": 0, "cause": "damaged"`)
	assert.Equal(t, "the files of the store", objects(t, store, ""), before)

	assert.NoError(r.t, os.Remove(slices.Max(objects(t, store, "/1/m/"))))
	r.expect("restore --topic orders --as copy --skip-damaged"+of, "1: .* copy-1: offsets 0 to 0 are unverified")
	r.expect("consume copy -p 1", "0: healthy$")
}

func TestRecoveryOfATieredTopic(t *testing.T) {
	t.Parallel()
	start := func(settings ...string) *groupRig {
		settings = append(settings, "remote.log.storage.system.enable=true", "gregor.durable=false",
			"log.retention.check.interval.ms=50", "remote.log.manager.task.interval.ms=50")
		return startRig(t.Context(), t, append(withSettings(settings...), brokertest.OnDisk(t))...)
	}
	store, second := t.TempDir(), t.TempDir()
	old := start("gregor.tier.url=" + store)
	old.Topic("clicks", 2, "remote.storage.enable=true", "local.retention.ms=1")
	for i, value := range []string{"a", "b", "c"} {
		old.produce(old.client(), "clicks", value)
		old.await("tier status clicks", fmt.Sprintf("0: PARTITION .* 0 1 0 %d %[1]d %[1]d ", i+1))
	}
	id := old.clusterID()
	await.Until(t, "the catalog", func() (bool, string) {
		found := objects(t, store, "/catalog/")
		return len(found) == 1 && filepath.Ext(found[0]) == "", fmt.Sprint(found)
	})
	old.Kill()
	data, recovery := objects(t, store, "/0/d/"), "restore --without-point --cluster="+id

	apart := start("gregor.tier.url="+second, "gregor.restore.url="+store)
	apart.expect("restore --all", "1: .*--without-point recovers the topics of: "+id)
	apart.expect(recovery+" --all", "1: .* offsets: 0:0-3 1:0-0.* Without a point, .* --yes")
	apart.expect(recovery+" --all --yes", "0: restored topic clicks from the objects of cluster")

	damageFirstBatch(t, data[1])
	for _, r := range []*groupRig{apart, start("gregor.tier.url=" + store)} {
		r.expect(recovery+" --topic clicks --as copy --yes", "1: .* cannot go on: copy-0: .* damaged")
		r.expect("restore --wait --skip-damaged", "1: .* copy-0: offsets 1 to 1 are missing")
		r.expect("consume copy", "0: a c$")
	}

	// Release 0.3 wrote no catalog.
	assert.NoError(apart.t, os.RemoveAll(filepath.Join(store, id, "catalog")))
	topic := filepath.Base(filepath.Join(data[0], "..", "..", ".."))
	apart.expect(recovery+" --topic clicks", "1: gregor: the store has no topic .* It has: "+topic)
	apart.expect(recovery+" --as unnamed --yes --skip-damaged --topic="+topic, "1: restored topic unnamed .* are unknown")

	assert.NoError(apart.t, os.RemoveAll(filepath.Join(store, id)))
	apart.produce(apart.client(), "clicks", "d")
	apart.expect("consume clicks", "0: a b c d$")
	apart.expect("consume unnamed", "0: a c$")
}

func TestBackupClientWaitsForARestart(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, t.TempDir())
	client := backups.New(r.client())
	_, err := client.Take(r.ctx, nil)
	assert.NoError(r.t, err)

	r.Kill()
	client.Patience = time.Hour
	client.Waiting = func(error) {
		client.Waiting = nil
		r.Restart()
	}
	point, err := client.Take(r.ctx, nil)
	assert.NoError(r.t, err)
	assert.Equal(t, "the point after the restart", point.Number, 2)
}
