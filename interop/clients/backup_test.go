//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestBackupOnMinIO backs up a tiered topic with transactions to a second MinIO, whose objects are then damaged. After their
// repair, the cluster and its first MinIO are lost, and a cluster with a directory as its store restores the topic.
func TestBackupOnMinIO(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	first, second := fixture.StartMinIO(t), fixture.StartMinIO(t)
	settingsOfSecond := func(prefix string) (settings []string) {
		for _, s := range second.Settings() {
			settings = append(settings, strings.Replace(s, "gregor.tier.", prefix, 1))
		}
		return settings
	}
	old := fixture.OwnCluster(t, 3, slices.Concat(
		tierSettings("gregor.backup.enable=true", "gregor.backup.interval.ms=0", "gregor.backup.verify.interval.ms=1000"),
		first.Settings(), settingsOfSecond("gregor.backup."))...)
	run := func(seeds, line string) fixture.Result {
		return fixture.Tool(t, "", fixture.Cache("gregor"), append(strings.Fields(line), "-b", seeds)...).Good(t)
	}

	admin, topic := kadm.NewClient(fixture.Connect(t, old.Seeds())), fixture.Name(t, "")
	settings := topicSettings("remote.storage.enable=true local.retention.bytes=1 internal.segment.bytes=200000")
	_, err := admin.CreateTopic(t.Context(), 2, 3, settings, topic)
	fixture.Check(t, err)
	w := startTransactions(t, old.Seeds(), topic)
	w.awaitMore(t)
	run(old.Seeds(), "backup now")
	w.awaitMore(t)
	w.stop()
	awaitLocalStarts(t, admin, topic)
	run(old.Seeds(), "backup now")

	overwriteAndAwaitRepair(t, second.Client())
	run(old.Seeds(), "backup verify 1")
	cluster, err := admin.BrokerMetadata(t.Context())
	fixture.Check(t, err)
	old.Stop()
	first.Kill()

	restored := fixture.OwnCluster(t, 1, append(tierSettings("gregor.tier.url="+t.TempDir()), settingsOfSecond("gregor.restore.")...)...)
	run(restored.Seeds(), "restore --yes -c min.insync.replicas=1 --topic "+topic+" --cluster="+cluster.Cluster)
	var got []int
	for line := range strings.Lines(run(restored.Seeds(), "consume --committed "+topic).Out) {
		number, _, _ := strings.Cut(line, "|")
		i, err := strconv.Atoi(number)
		fixture.Check(t, err)
		got = append(got, i)
	}
	slices.Sort(got)
	if !slices.Equal(got, w.committed) {
		t.Errorf("the %d restored records are not the %d that were committed", len(got), len(w.committed))
	}
}

// overwriteAndAwaitRepair replaces each data object by as many zeroes, and waits until it has its content again.
func overwriteAndAwaitRepair(t *testing.T, store *minio.Client) {
	t.Helper()
	var damaged []minio.ObjectInfo
	for o := range store.ListObjects(t.Context(), fixture.MinIOBucket, minio.ListObjectsOptions{Recursive: true}) {
		fixture.Check(t, o.Err)
		if strings.Contains(o.Key, "/d/") {
			zeroes := bytes.NewReader(make([]byte, o.Size))
			_, err := store.PutObject(t.Context(), fixture.MinIOBucket, o.Key, zeroes, o.Size, minio.PutObjectOptions{})
			fixture.Check(t, err)
			damaged = append(damaged, o)
		}
	}
	if len(damaged) == 0 {
		t.Fatal("the backup store has no data objects")
	}

	for _, o := range damaged {
		await.Until(t, "the repair of "+o.Key, func() (bool, string) {
			now, err := store.StatObject(t.Context(), fixture.MinIOBucket, o.Key, minio.StatObjectOptions{})
			return err == nil && now.ETag == o.ETag, now.ETag
		})
	}
}
