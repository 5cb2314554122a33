// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/bench/kafka/report"
)

func TestChosenEvents(t *testing.T) {
	const always = "quiet rolls replay compaction retention wide-topic"
	for args, want := range map[string]string{
		"-rows day@1":                                  always,
		"-rows day@1:xfs-volume":                       always + " stall-300ms stall-3s",
		"-rows day@3 -events usual,copy":               always + " move copy restart",
		"-rows day@3:volume -events all":               always + " move stall-300ms stall-3s stall-late stall-series stall-25s copy restart",
		"-rows day-leader:volume -events stall-25s":    "stall-25s",
		"-rows day-10k:volume -events move,stall-25s":  "stall-25s; move stall-25s",
		"-rows day -events restart":                    "restart",
		"-rows all,steady -events all -disks volume  ": "",
	} {
		o, err := parse(strings.Fields(args)...)
		var days []string
		for _, p := range o.plans {
			for _, r := range p.rows {
				var names []string
				for _, e := range r.events {
					names = append(names, e.name)
				}
				if r.kind == report.Day {
					days = append(days, strings.Join(names, " "))
				}
			}
		}
		if got := strings.Join(days, "; "); err != nil || got != want {
			t.Errorf("%s: events = %q, %v, want %q", args, got, err, want)
		}
	}
}

func TestAShrunkEventSaysSo(t *testing.T) {
	for length, want := range map[time.Duration]string{fullSizeFrom: "copy", fullSizeFrom / 2: "copy (shrunk to 50 %)"} {
		if got := (event{title: "copy"}).titleAt(length); got != want {
			t.Errorf("title with rounds of %v = %q, want %q", length, got, want)
		}
	}
}

func TestCompactionEndsWithTheLastSegment(t *testing.T) {
	for _, length := range []time.Duration{50 * time.Millisecond, time.Second, fullSizeFrom} {
		h := newHistory(length)
		if first, last := h.batchBytes(), len(h.batch(h.pairs()-1)); first != last {
			t.Errorf("%v: the first batch has %d bytes, and the last %d", length, first, last)
		}

		total, halfSegment := h.bytes(), h.pairsPerSegment*h.batchBytes()
		for cleaned := range closedSegments + 1 {
			err := compacted.check(total-cleaned*halfSegment, total)
			if want := cleaned == closedSegments; (err == nil) != want {
				t.Errorf("%v: after %d segments the check gives %v, want finished = %t", length, cleaned, err, want)
			}
		}
		if compacted.check(0, total) == nil {
			t.Errorf("%v: an empty partition counts as compacted", length)
		}
	}
}

func TestDisplacedLeaders(t *testing.T) {
	for want, p := range map[string]kadm.PartitionDetail{
		"[] <nil>":              {Leader: 2, ISR: []int32{1, 2}},
		"[{t [0]}] <nil>":       {Leader: 1, ISR: []int32{1, 2}},
		"replicas [2] of [2 1]": {Leader: 2, ISR: []int32{2}},
	} {
		p.Replicas = []int32{2, 1}
		displaced, err := displacedLeaders(kadm.TopicDetails{"t": {Topic: "t", Partitions: kadm.PartitionDetails{0: p}}})
		if got := fmt.Sprint(displaced.Sorted(), err); !strings.HasSuffix(got, want) {
			t.Errorf("leader %d, in sync %v: got %s, want %s", p.Leader, p.ISR, got, want)
		}
	}
}
