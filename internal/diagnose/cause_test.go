// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/internal/diagnose/activity"
)

var now = time.Unix(1_800_000_000, 0)

func healthy() *Facts {
	f := &Facts{Tolerance: time.Minute, Quorum: Quorum{HighWatermark: 9}}
	for id := range int32(3) {
		disk := Disk{Path: "/data", Total: 500e9, Free: 400e9, Largest: []TopicSize{{"clicks", 312e9, (15 * day).Milliseconds()}}}
		f.Brokers = append(f.Brokers, Broker{ID: id, Disks: []Disk{disk}, Node: activity.Node{Now: now, OpenFiles: 10, FileLimit: 65536}})
		f.Quorum.Voters = append(f.Quorum.Voters, Replica{ID: id, End: 9, LastFetch: now, LastCaughtUp: now})
	}
	return f
}

func (f *Facts) miss(leader int32, belowMin bool, brokers ...int32) {
	p := Partition{Topic: "orders", Leader: leader, OutOfSync: brokers, BelowMinISR: belowMin}
	f.Partitions = append(f.Partitions, slices.Repeat([]Partition{p}, 10)...)
}

func withTierProblem(kind activity.TierProblemKind, message string) func(*Facts, *Broker) {
	return func(_ *Facts, b *Broker) {
		b.Tier = &activity.Tier{}
		for i := range int32(2) {
			b.Tier.Problems = append(b.Tier.Problems, activity.TierProblem{Topic: "orders", Partition: i, Kind: kind, Message: message})
		}
	}
}

func TestRemediesForDisks(t *testing.T) {
	const retention, balance = "gregor config set clicks retention.ms=604800000", "gregor cluster balance"
	for _, e := range []struct {
		command, alternative string
		change               func(*Facts, *Disk)
	}{
		{retention, balance, func(_ *Facts, d *Disk) { d.Free = 0 }},
		{"gregor takeover finish --dry-run", retention, func(f *Facts, d *Disk) { d.Free, f.Brokers[0].TakenOver = 0, []string{d.Path} }},
		{"", "", func(_ *Facts, d *Disk) { d.Free, d.Logs = 0, 40e9 }},
		{balance, "", func(_ *Facts, d *Disk) { d.Free, d.Largest = 20e9, nil }},
		{retention, "", func(f *Facts, d *Disk) { d.Free, f.Brokers[1].Fenced, f.Brokers[2].Disks[0].Free = 0, true, 20e9 }},
		{"gregor config set broker:0 cordoned.log.dirs=", "", func(_ *Facts, d *Disk) { d.Cordoned = true }},
		{"gregor config set broker:0 cordoned.log.dirs=/b", "", func(f *Facts, d *Disk) {
			d.Cordoned = true
			f.Brokers[0].Disks = append(f.Brokers[0].Disks, Disk{Path: "/b", Cordoned: true}, Disk{Path: "/c"})
		}},
	} {
		f := healthy()
		e.change(f, &f.Brokers[0].Disks[0])
		if c := Causes(f, now)[0]; c.Command != e.command || c.Alternative != e.alternative {
			t.Errorf("got %q and %q, want %q and %q", c.Command, c.Alternative, e.command, e.alternative)
		}
	}
}

func TestWorstFirst(t *testing.T) {
	want := []Cause{
		{Kind: NoMajority, Severity: Problem}, {Kind: DiskFull, Severity: Problem}, {Kind: BrokerDown, Severity: Warning},
		{Kind: TransactionOpen, Severity: Problem}, {Kind: GroupStuck, Severity: Problem}, {Kind: ConnectorFailed, Severity: Problem},
		{Kind: ReplicaBehind, Severity: Warning}, {Kind: GroupSlow, Severity: Warning},
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	Sort(got)
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCommandQuotesNames(t *testing.T) {
	for name, want := range map[string]string{
		"a.b": "gregor x a.b", "": "gregor x ''", "it's $(so); {}": `gregor x 'it'\''s $(so); {}'`,
		"--all": "", "a\nb": "", "a\u202e": "", "\xff": "",
	} {
		if got := Command("x", name); got != want {
			t.Errorf("%q: got %s, want %s", name, got, want)
		}
	}
}
