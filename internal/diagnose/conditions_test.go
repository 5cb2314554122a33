// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/diagnose/condition"
)

var (
	hangs  = condition.Condition{Kind: condition.DiskHangs, Node: 2, Dir: "/data", Delay: time.Minute}
	crawls = condition.Condition{Kind: condition.DiskSlow, Node: 2, Dir: "data", Delay: 1200 * time.Millisecond}
)

func cut(from, to int32) condition.Condition {
	return condition.Condition{Kind: condition.Unreachable, Node: from, Peer: to}
}

// relay lets every broker report the conditions.
func (f *Facts) relay(all ...condition.Condition) {
	for i := range f.Brokers {
		f.Brokers[i].Conditions = all
	}
}

func TestPartialFailuresNameTheirNode(t *testing.T) {
	for _, c := range []struct {
		name, want string
		change     func(*Facts, *Broker)
	}{
		{"fenced for its disk", "disk_hangs[2]", func(f *Facts, b *Broker) { f.relay(hangs); b.Fenced = true; f.miss(0, false, 2) }},
		{"a hanging leader serves nobody", "disk_hangs[2]", func(f *Facts, _ *Broker) { f.relay(hangs, cut(0, 2)); f.miss(2, true, 0, 1) }},
		{"only the fenced broker knows", "disk_hangs[2]", func(_ *Facts, b *Broker) {
			b.Fenced, b.Responds, b.NoController = true, true, true
			b.Conditions = []condition.Condition{hangs}
		}},
		{"a node that is only a controller", "disk_hangs[2]", func(f *Facts, _ *Broker) { f.relay(hangs); f.Brokers = f.Brokers[:2] }},
		{"out of sync for its disk", "disk_slow[2]", func(f *Facts, _ *Broker) { f.relay(crawls); f.miss(0, false, 2) }},
		{"nobody reaches it", "broker_cut_off[2]", func(f *Facts, _ *Broker) { f.relay(cut(0, 2), cut(1, 2)); f.miss(2, true, 0, 1) }},
		{"it reaches nobody", "broker_cut_off[2]", func(f *Facts, _ *Broker) { f.relay(cut(2, 0), cut(2, 1)); f.miss(0, false, 2) }},
		{"one way", "broker_cut_off[2]", func(f *Facts, _ *Broker) { f.relay(cut(0, 2)); f.miss(2, false, 0) }},
		{"one pair", "broker_cut_off[1] broker_cut_off[2]", func(f *Facts, _ *Broker) { f.relay(cut(1, 2), cut(2, 1)) }},
		{"no controller for it", "broker_cut_off[2]", func(_ *Facts, b *Broker) { b.Fenced, b.Responds, b.NoController = true, true, true }},
		{"an election", "", func(_ *Facts, b *Broker) { b.NoController = true }},
		{"a later release's condition", "", func(f *Facts, _ *Broker) { f.relay(condition.Condition{Kind: "new"}) }},
		{"an expired certificate", "certificate_expires[2]", func(f *Facts, b *Broker) { f.relay(cut(0, 2)); b.Silent, b.Port = true, Expired }},
		{"the survivor", "no_majority[] broker_unreachable[0] broker_unreachable[1]", func(f *Facts, b *Broker) {
			f.relay(cut(2, 0), cut(2, 1))
			f.Quorum.Leaderless, b.NoController = true, true
			f.Brokers[0].Silent, f.Brokers[1].Silent = true, true
		}},
	} {
		f := healthy()
		c.change(f, &f.Brokers[2])

		var named []string
		for _, cause := range Causes(f, now) {
			named = append(named, fmt.Sprintf("%s%v", cause.Kind, cause.Nodes))
		}
		if got := strings.Join(named, " "); got != c.want {
			t.Errorf("%s: causes = %q, want %q", c.name, got, c.want)
		}
	}
}

func TestConditionMarksOnlyItsDisk(t *testing.T) {
	f := healthy()
	f.relay(crawls)
	for _, c := range []struct {
		broker int
		path   string
		want   Kind
	}{{2, "/srv/data", DiskSlow}, {2, "/srv/metadata", ""}, {1, "/srv/data", ""}} {
		if got, _ := f.Brokers[c.broker].DiskState(Disk{Path: filepath.FromSlash(c.path)}); got != c.want {
			t.Errorf("%s of broker %d: state = %q, want %q", c.path, c.broker, got, c.want)
		}
	}
}

func TestNothingIsCalledUsableWithoutController(t *testing.T) {
	f := healthy()
	f.Quorum.Leaderless, f.Brokers[2].Fenced = true, true
	f.miss(0, false, 2)
	if got := fmt.Sprint(Causes(f, now)); !strings.Contains(got, "unknown whether 10 partitions") {
		t.Errorf("causes = %s, want the state of the partitions to be unknown", got)
	}
}
