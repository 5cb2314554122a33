// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

// TestBesidePeersAWaitReachesDoctor lets stalled producers fill the buffers of a node, which an explicit size keeps from borrowing.
func TestBesidePeersAWaitReachesDoctor(t *testing.T) {
	if testing.Short() {
		t.Skip("the wait must last ten seconds")
	}
	t.Parallel()
	s := &scene{t: t, leader: newNode(t, 1, 256*mib), ids: map[string][16]byte{}}
	s.leader.withoutServices = true
	s.leader.set("queued.max.request.bytes=4194304")
	s.leader.start()
	c := assert.Must(dial(s.leader.broker))
	defer c.Close()
	s.create(c, dumpTopic)

	// awaitDoctor waits until the report has the cause, or lacks it.
	awaitDoctor := func(want bool) {
		t.Helper()
		var report string
		for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
			s.leader.checkAlive()
			doctor := exec.CommandContext(t.Context(), os.Getenv("GREGOR"), "doctor", "--json", "-b", s.leader.broker)
			out, _ := doctor.Output() // Any problem makes the exit status 1.
			report = string(out)
			if report != "" && strings.Contains(report, `"memory_wait"`) == want {
				return
			}
		}
		t.Fatalf("memory_wait in the report is %t, want %t:\n%s", !want, want, report)
	}

	ctx, leave := context.WithCancel(t.Context())
	var crowd sync.WaitGroup
	defer crowd.Wait()
	defer leave()
	for i := range 60 {
		crowd.Go(func() { crowdProducer(ctx, s, stalled, i) })
	}
	awaitDoctor(true)
	leave()
	awaitDoctor(false)
}
