// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/loopdisk"
)

// TestStalledDisk stalls the disk of one of three nodes for 25 s, while topics with gregor.flush.replicas=all-but-one get up to
// 20 MiB a second. That is twice the node's memory limit. No node may be killed, nothing may be lost, and the metrics must show the stall.
func TestStalledDisk(t *testing.T) {
	c := newCluster(t)
	stalled := c.nodes[2]
	disk := loopdisk.New(t, loopdisk.Config{Folder: stalled.folder, Kill: func() {
		if stalled.process.Process != nil {
			_ = stalled.process.Signal(syscall.SIGKILL) // It may have ended by itself.
		}
	}})
	stalled.set("log.dirs=" + disk.Path + "/data")
	c.start()
	for _, name := range []string{"load", "bulk"} {
		settings := map[string]*string{"gregor.flush.replicas": new("all-but-one")}
		assert.Must(c.admin.CreateTopic(t.Context(), 3, 3, settings, name))
	}

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	load := &load{unread: map[int]bool{}}
	consumer := c.client(kgo.ConsumerGroup("load"), kgo.ConsumeTopics("load"), kgo.AutoCommitInterval(100*time.Millisecond))
	defer consumer.Close()
	go load.consume(t.Context(), consumer)
	clients.Go(func() { load.produce(ctx, c) })
	var bulkBytes atomic.Int64
	clients.Go(func() { c.produceBulk(ctx, &bulkBytes) })
	time.Sleep(10 * time.Second)

	endStall := disk.Hang()
	var lag, backlog int64
	var perSecond []int64
	for range 25 {
		before := bulkBytes.Load()
		time.Sleep(time.Second)
		perSecond = append(perSecond, (bulkBytes.Load()-before)/mib)
		scrape, cancel := context.WithTimeout(ctx, 2*time.Second)                // A node that has run out of memory waits for its disk.
		metrics, _ := call(scrape, http.MethodGet, stalled.admin+"/metrics", "") // Other scrapes make up for one that fails.
		cancel()
		label := fmt.Sprintf("{dir=%q} ", disk.Path+"/data")
		lag = max(lag, numberAfter(metrics, "gregor_storage_flush_lag_seconds"+label))
		backlog = max(backlog, numberAfter(metrics, "gregor_storage_backlog_bytes"+label))
	}
	endStall()
	t.Logf("MiB acknowledged in each second of the stall: %v; the largest backlog has %d MiB", perSecond, backlog/mib)
	if lag < 20 || backlog > stalled.limit/4 {
		t.Errorf("the metrics show a lag of %d s and a backlog of %d MiB, want about 25 s and an eighth of the limit", lag, backlog/mib)
	}

	stalled.until("catching up", func() error {
		_, err := call(ctx, http.MethodGet, stalled.admin+"/health/in-sync", "")
		return err
	})
	stop()
	clients.Wait()
	c.nodes[0].until("reading all that was acknowledged", load.complete)
	for _, n := range c.nodes {
		n.stop()
		t.Logf("node %d: peak %d MiB", n.id, n.peak/mib)
	}
}

// produceBulk writes about 20 MiB a second that do not compress, and at most a GiB, which the disk can hold.
func (c *cluster) produceBulk(ctx context.Context, acknowledged *atomic.Int64) {
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedBytes(64*mib))
	defer producer.Close()
	value := make([]byte, 200<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	for sent := 0; sent < 1024*mib && pause(ctx, 10*time.Millisecond); sent += len(value) {
		producer.Produce(ctx, &kgo.Record{Topic: "bulk", Value: value}, func(_ *kgo.Record, err error) {
			if err == nil {
				acknowledged.Add(int64(len(value)))
			}
		})
	}
}
