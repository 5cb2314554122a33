// SPDX-License-Identifier: Apache-2.0

package node

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/testing/sim/vnet"
)

// The test is not parallel, because the nodes of other tests would ask this node for its memory from outside the synctest bubble.
func TestLongRecoveryIsNoRegistrationTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		settings, err := config.Load(config.Options{SingleNode: true, Overrides: []string{
			"listeners=PLAINTEXT://10.0.0.1:9092", "log.dirs=/data", "gregor.http.listener=none", "initial.broker.registration.timeout.ms=5000",
		}})
		if err != nil {
			t.Fatal(err)
		}
		host, disk := vnet.New(1).Host("10.0.0.1"), vfs.NewFaulty(vfs.NewMem())
		first := New(Config{Settings: settings, FS: disk, Listen: host.Listen, Dial: host.Dial})
		if err := first.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		create := kmsg.NewPtrCreateTopicsRequest()
		create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}}
		if _, err := first.control.client.Do(t.Context(), create); err != nil {
			t.Fatal(err)
		}
		first.Kill()

		disk.Add(vfs.Rule{Ops: vfs.OpList, Path: "t-0", Times: 1, Before: func(vfs.Call) { time.Sleep(time.Minute) }})
		var log bytes.Buffer
		second := New(Config{Settings: settings, FS: disk, Listen: host.Listen, Dial: host.Dial, Log: slog.NewTextHandler(&log, nil)})
		if err := second.Start(t.Context()); err != nil {
			t.Fatalf("the start with a recovery of a minute failed: %v", err)
		}
		second.Kill()
		if !strings.Contains(log.String(), "the node is starting") || !strings.Contains(log.String(), "logs_open=1 logs=") {
			t.Errorf("the log does not show the progress:\n%s", &log)
		}
	})
}
