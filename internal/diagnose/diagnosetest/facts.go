// SPDX-License-Identifier: Apache-2.0

// Package diagnosetest has facts for each kind of cause, for the tests of the judge and of its readers.
package diagnosetest

import (
	"slices"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/condition"
	"gregor/internal/diagnose/linkstatus"
)

const day = 24 * time.Hour

// Now is the time of all examples.
var Now = time.Unix(1_800_000_000, 0)

// Example is a cluster with exactly one cause.
type Example struct {
	Kind     diagnose.Kind
	Severity diagnose.Severity
	// Text is a part of what the cause says.
	Text   string
	change func(*diagnose.Facts, *diagnose.Broker)
}

// Facts returns those of Healthy with the fault, which lies at broker 2 if it lies at any.
func (e Example) Facts() *diagnose.Facts {
	f := Healthy()
	e.change(f, &f.Brokers[2])
	return f
}

// Healthy returns the facts of three nodes without a fault.
func Healthy() *diagnose.Facts {
	f := &diagnose.Facts{Tolerance: time.Minute, PartitionCount: 100, Quorum: diagnose.Quorum{HighWatermark: 9}}
	for id := range int32(3) {
		largest := diagnose.TopicSize{Topic: "clicks", Bytes: 312e9, Retention: (15 * day).Milliseconds()}
		f.Brokers = append(f.Brokers, diagnose.Broker{
			ID:    id,
			Disks: []diagnose.Disk{{Path: "/data", Total: 500e9, Free: 400e9, Largest: []diagnose.TopicSize{largest}}},
			Node:  activity.Node{Now: Now, OpenFiles: 10, FileLimit: 65536},
		})
		f.Quorum.Voters = append(f.Quorum.Voters, diagnose.Replica{ID: id, End: 9, LastFetch: Now, LastCaughtUp: Now})
	}
	return f
}

// miss adds ten partitions whose replicas on the brokers are out of sync.
func miss(f *diagnose.Facts, leader int32, belowMin bool, brokers ...int32) {
	p := diagnose.Partition{Topic: "orders", Leader: leader, OutOfSync: brokers, BelowMinISR: belowMin}
	f.Partitions = append(f.Partitions, slices.Repeat([]diagnose.Partition{p}, 10)...)
}

// withElection lets every broker report that the candidate on broker 2 waits for one of some brokers.
func withElection(awaited ...int32) func(*diagnose.Facts, *diagnose.Broker) {
	return func(f *diagnose.Facts, _ *diagnose.Broker) {
		for i := range f.Brokers {
			f.Brokers[i].Elections = []activity.Election{
				{Topic: "clicks", Partitions: 2, Candidate: 2, Awaited: awaited},
				{Topic: "orders", Partitions: 1, Candidate: 2, Awaited: awaited},
			}
		}
	}
}

var (
	hangs  = condition.Condition{Kind: condition.DiskHangs, Node: 2, Dir: "/data", Delay: time.Minute}
	crawls = condition.Condition{Kind: condition.DiskSlow, Node: 2, Dir: "data", Delay: 1200 * time.Millisecond}
)

// cut says that a broker cannot reach broker 2.
func cut(from int32) condition.Condition {
	return condition.Condition{Kind: condition.Unreachable, Node: from, Peer: 2}
}

// stale says that the name of broker 2 leads a broker to another address.
func stale(from int32, resolved string) condition.Condition {
	c := cut(from)
	c.StaleName = condition.StaleName{Host: "two", Resolved: resolved, Actual: "10.0.0.3"}
	return c
}

// relay lets every broker report the conditions.
func relay(f *diagnose.Facts, all ...condition.Condition) {
	for i := range f.Brokers {
		f.Brokers[i].Conditions = all
	}
}

// withMirror gives a broker a link with one mirror.
func withMirror(unreachable string, m linkstatus.Mirror) func(*diagnose.Facts, *diagnose.Broker) {
	m.Topic = "orders"
	link := linkstatus.Link{Name: "old", Unreachable: unreachable, Mirrors: []linkstatus.Mirror{m}}
	return func(_ *diagnose.Facts, b *diagnose.Broker) { b.Links = []linkstatus.Health{link.Health()} }
}

func withTierProblem(kind activity.TierProblemKind, message string) func(*diagnose.Facts, *diagnose.Broker) {
	return func(_ *diagnose.Facts, b *diagnose.Broker) {
		b.Tier = &activity.Tier{}
		for i := range int32(2) {
			b.Tier.Problems = append(b.Tier.Problems, activity.TierProblem{Topic: "orders", Partition: i, Kind: kind, Message: message})
		}
	}
}
