// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// restoreRate compares the restore of a topic that is not tiered with producing it.
func restoreRate(t *trial) {
	// Uploads wait for the point, so that they do not slow the producer down.
	s := t.startGregor(t.gregor, []string{
		"gregor.tier.url=" + t.newDir(), "gregor.backup.enable=true", "gregor.backup.interval.ms=0",
	})
	rate := func(f func()) float64 {
		began := time.Now()
		f()
		return t.gigabytes() * 1000 / time.Since(began).Seconds()
	}
	var produced, restored []float64
	for round := range 3 {
		topic, copied := fmt.Sprint("t", round), fmt.Sprint("copy", round)
		s.create(topic, "gregor.backup=false")
		cl := s.client(kgo.MaxBufferedRecords(2000))
		produced = append(produced, rate(func() { s.produce(cl, topic, 1, t.records(), recordBytes) }))
		s.set(topic, "gregor.backup", "true")
		s.command("backup", "now")
		restored = append(restored, rate(func() {
			s.command("restore", "--topic", topic, "--as", copied, "--config", "gregor.backup=false")
		}))
		if !s.reached(copied, (*kadm.Client).ListEndOffsets, t.records()) {
			t.must(fmt.Errorf("%s lacks records", copied))
		}
		_, err := s.admin.DeleteTopics(t.ctx, topic, copied)
		t.must(err)
	}
	slices.Sort(produced)
	slices.Sort(restored)
	t.print("Restore of a topic that is not tiered, against producing it", "at least 0.5", "%.0f MB/s against %.0f MB/s: %.2f",
		restored[1], produced[1], restored[1]/produced[1])
}

// command runs a command of gregor for the server.
func (s *server) command(args ...string) {
	if out, err := exec.CommandContext(s.ctx, s.gregor, append(args, "-b", s.node.Addr)...).CombinedOutput(); err != nil {
		s.must(fmt.Errorf("gregor %s: %w: %s", args[0], err, out))
	}
}
