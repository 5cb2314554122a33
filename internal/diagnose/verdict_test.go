// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/descriptors"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/condition"
)

func TestVerdicts(t *testing.T) {
	busy := condition.Condition{Kind: condition.DiskSaturated, Node: 2, Dir: "/data", Rate: 8e6}
	for _, c := range []struct {
		name    string
		change  func(*Facts, *Broker)
		want    string
		healthy bool
	}{
		{"no fault", func(*Facts, *Broker) {}, "", true},
		{"a move under way", func(f *Facts, _ *Broker) { f.NoteMove("t", 0, []int32{2}, []int32{0}) }, "", true},
		{"a move to a stopped broker", func(f *Facts, b *Broker) {
			b.Fenced = true
			f.NoteMove("t", 0, []int32{2}, []int32{0})
		}, "broker_down move_stuck", false},
		{"a slow disk that has given way", func(f *Facts, _ *Broker) { f.relay(crawls); f.miss(0, false, 2) }, "disk_slow", false},
		{"a slow disk that is in sync", func(f *Facts, _ *Broker) { f.relay(crawls) }, "disk_slow", true},
		{"a saturated disk", func(f *Facts, _ *Broker) { f.relay(busy) }, "disk_saturated", true},
		{"it is catching up", func(f *Facts, _ *Broker) { f.relay(busy); f.miss(0, false, 2) }, "disk_saturated replica_behind", false},
		{"few files are left", func(_ *Facts, b *Broker) { b.OpenFiles = b.FileLimit - 1 }, "file_limit", true},
		{"little space is left", func(_ *Facts, b *Broker) { b.Disks[0].Free = 1 }, "disk_nearly_full", true},
		{"no space is left", func(_ *Facts, b *Broker) { b.Disks[0].Free = 0 }, "disk_full", false},
		{"no memory is left", func(_ *Facts, b *Broker) { b.Memory = &activity.Memory{Threshold: 9, InUse: 9} }, "memory_full", true},
		{"no memory is left for a replica", func(f *Facts, b *Broker) {
			b.Memory = &activity.Memory{Threshold: 9, InUse: 9}
			f.miss(0, false, 2)
		}, "memory_full replica_behind", false},
		{"the store refuses", func(_ *Facts, b *Broker) { b.Tier = &activity.Tier{Error: "denied"} }, "store_unavailable", true},
		{"a certificate has expired", func(_ *Facts, b *Broker) {
			b.Certificates = map[string]time.Time{"BROKERS": now.Add(-time.Second)}
		}, "certificate_expires", false},
		{"a broker of Kafka", func(_ *Facts, b *Broker) { b.Node = activity.Node{} }, "files[2]?", true},
		{"no right to the cluster", func(_ *Facts, b *Broker) { b.Node, b.Disks = activity.Node{}, nil }, "disks[2]? files[2]?", true},
		{"partitions of a silent broker", func(f *Facts, _ *Broker) { f.Unconfirmed = 1 }, "partitions[]?", false},
		{"no snapshot", func(f *Facts, _ *Broker) { f.Unknown = []Unknown{{Aspect: OfEverything}} }, "cluster[]?", false},
	} {
		f := healthy()
		c.change(f, &f.Brokers[2])
		v := Judge(f, now)

		var said []string
		for _, cause := range v.Causes {
			said = append(said, string(cause.Kind))
		}
		for _, u := range v.Unknown {
			said = append(said, fmt.Sprintf("%s%v?", u.Aspect, u.Nodes))
		}
		if got := strings.Join(said, " "); got != c.want || v.Healthy() != c.healthy {
			t.Errorf("%s: %q, healthy %v; want %q, healthy %v", c.name, got, v.Healthy(), c.want, c.healthy)
		}
	}
}

func TestFilesAreAProblemBeforeClientsAreRefused(t *testing.T) {
	for _, limit := range []int64{256, 1024, 4096, 8192, 10_000, 65_536, 1 << 20} {
		last := int64(descriptors.Limit(limit).Clients()) - 1
		if got := FileSeverity(last, limit); got != Problem {
			t.Errorf("%d of %d files: %q, want a problem", last, limit, got)
		}
		if FileSeverity(limit*2/3, limit) == Problem {
			t.Errorf("two thirds of %d files are a problem, want none", limit)
		}
	}
}
