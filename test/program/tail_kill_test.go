// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

func skipWithoutTails(t *testing.T) {
	dir := t.TempDir()
	f := assert.Must(vfs.OS().Create(filepath.Join(dir, "probe")))
	defer f.Close()
	direct, err := f.OpenDirect()
	if errors.Is(err, vfs.ErrUnsupported) {
		t.Skip(err)
	}
	assert.NoError(t, err)
	assert.NoError(t, direct.Close())

	if vfs.OS().CacheID(dir) == "" || assert.Must(vfs.OS().Usage(dir)).Free < 1<<30 {
		t.Skip("the disk has no id or too little space")
	}
}

func hasMetric(addr, line string) bool {
	response := assert.Must(http.Get("http://" + addr + "/metrics")) //nolint:bodyclose // The next line does it.
	defer response.Body.Close()
	return strings.Contains(string(assert.Must(io.ReadAll(response.Body))), "\n"+line+"\n")
}

// TestKillWithATail: the real process gets SIGKILL right after it has acknowledged a record of a log with a tail, in turn
// with acks=1 and acks=all.
func TestKillWithATail(t *testing.T) {
	t.Parallel()
	skipWithoutTails(t)
	kills := fromEnv("KILLS", 4)
	ctx := within(t, time.Minute+time.Duration(kills)*20*time.Second)
	metrics := assert.Must(freeport.Addr())
	server := newProcess(t, "gregor.http.listener="+metrics)
	server.start()
	assert.Must(kadm.NewClient(client(t, server.addr)).CreateTopic(ctx, 1, 1, nil, "t"))

	var acknowledged []string
	produce := func(c *kgo.Client, size int) {
		key := strconv.Itoa(len(acknowledged))
		assert.NoError(t, c.ProduceSync(ctx, &kgo.Record{Topic: "t", Key: []byte(key), Value: make([]byte, size)}).FirstErr())
		acknowledged = append(acknowledged, key)
	}
	producer := func(acks kgo.Acks) *kgo.Client {
		plain := kgo.ProducerBatchCompression(kgo.NoCompression())
		return client(t, server.addr, kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0), plain)
	}

	for kill := range kills {
		all := producer(kgo.AllISRAcks())
		await.True(t, "a tail", func() bool {
			for range 12 {
				produce(all, 100_000)
			}
			return hasMetric(metrics, "gregor_storage_tails 1")
		})

		if kill%2 == 0 {
			produce(producer(kgo.LeaderAck()), 100)
		} else {
			produce(all, 100)
		}
		server.kill()

		server.start()
		if got := readPartition(ctx, t, server.addr, "t", 0); !slices.Equal(got, acknowledged) {
			t.Fatalf("after kill %d the log has %d records, want the %d that were acknowledged", kill, len(got), len(acknowledged))
		}
	}
}
