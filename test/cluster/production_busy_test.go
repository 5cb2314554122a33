// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"gregor/internal/testing/assert"
)

// saturate sends a burst with acks=1 to a healthy disk of 8 MB/s, which takes it for longer than the fault is watched.
// It checks before the end that all witnesses know the cause, although the alert is still pending, and that the node was not impaired.
func saturate(node int) func(*production) func() {
	return func(p *production) func() {
		lift := p.disks[node-1].limit(p.nodes[node-1].server.Pid(), 8_000_000)
		producer := p.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.MaxBufferedBytes(16<<20),
			kgo.ProducerBatchCompression(kgo.NoCompression()))
		p.t.Cleanup(producer.Close)
		topic := kmsg.CreateTopicsRequestTopic{
			Topic: "burst", NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{int32(node)}}},
		}
		create := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}, TimeoutMillis: 30_000}
		assert.Equal(p.t, "error code of the creation", assert.Must(create.RequestWith(p.t.Context(), producer)).Topics[0].ErrorCode, 0)

		began, value, left := time.Now(), make([]byte, 100_000), 4800
		stop := repeat(p.t, 100*time.Millisecond, func(ctx context.Context) {
			for ; left > 0 && ctx.Err() == nil; left-- {
				producer.Produce(ctx, &kgo.Record{Topic: "burst", Value: value}, nil)
			}
		})
		return func() {
			p.checkOnlySaturated(node, began)
			stop()
			lift()
		}
	}
}

// allowForBackpressure lets a record wait for three commits of about 0.4 s: one before its admission, the running one, and its own.
func allowForBackpressure(p *production) { p.produceLimit = 2 * time.Second }

func (p *production) checkOnlySaturated(node int, since time.Time) {
	isSaturation := func(c cause) bool { return c.Kind == "disk_saturated" && slices.Equal(c.Nodes, []int{node}) }
	for _, w := range p.witnesses {
		statements := w.since(since)
		if !slices.ContainsFunc(statements, func(s statement) bool { return slices.ContainsFunc(s.causes, isSaturation) }) {
			p.t.Errorf("%s does not name the saturated disk of node %d: %v", w.name, node, statements[max(0, len(statements)-1):])
		}
	}

	for line := range bytes.Lines(assert.Must(os.ReadFile(filepath.Join(p.nodes[node-1].dir, "log")))) {
		switch {
		case bytes.Contains(line, []byte("the disk of node")), bytes.Contains(line, []byte("asks to be fenced")):
			p.t.Errorf("node %d blames its healthy disk: %s", node, line)
		case bytes.Contains(line, []byte("saturated")):
			p.t.Logf("node %d says %s", node, line)
		}
	}
}

// limit bounds the bytes a second that a process writes to the disk, by a control group of either version.
func (d *disk) limit(pid, rate int) (end func()) {
	var file unix.Stat_t
	assert.NoError(d.t, unix.Stat(d.Path, &file))
	device := fmt.Sprintf("%d:%d", unix.Major(file.Dev), unix.Minor(file.Dev))

	root, setting, format, unlimited := "/sys/fs/cgroup/blkio", "blkio.throttle.write_bps_device", "%s %s", "0"
	if _, err := os.Stat(root); err != nil {
		root, setting, format, unlimited = "/sys/fs/cgroup", "io.max", "%s wbps=%s", "max"
	}
	group, err := os.MkdirTemp(root, "gregor-test-")
	if err != nil {
		d.t.Skipf("no control group limits the disk: %v", err)
	}
	write := func(dir, name, value string) error {
		return os.WriteFile(filepath.Join(dir, name), []byte(value), 0o600)
	}
	d.t.Cleanup(func() {
		_ = write(root, "cgroup.procs", strconv.Itoa(pid)) // The node may have ended.
		if err := os.Remove(group); err != nil {
			d.t.Error(err)
		}
	})

	if err := write(group, setting, fmt.Sprintf(format, device, strconv.Itoa(rate))); err != nil {
		d.t.Skipf("no control group limits the disk: %v", err)
	}
	assert.NoError(d.t, write(group, "cgroup.procs", strconv.Itoa(pid)))
	return func() { assert.NoError(d.t, write(group, setting, fmt.Sprintf(format, device, unlimited))) }
}
