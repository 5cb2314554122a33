// SPDX-License-Identifier: Apache-2.0

// Package condition names the partial failures of a node that runs: a disk that hangs or is slow, a broker that it cannot
// reach, and a lack of CPU time. Each node finds its own, and brokers learn those of the others from the controller.
package condition

import (
	"fmt"
	"time"

	"gregor/internal/base/bytesize"
)

// Kind is a kind of condition. Its values are part of reports and metrics, and readers skip those that they do not know.
type Kind string

const (
	// DiskHangs means that a write or a sync in Dir has not returned for Delay.
	DiskHangs Kind = "disk_hangs"
	// DiskSlow means that syncs in Dir take about Delay, or did so until recently.
	DiskSlow Kind = "disk_slow"
	// DiskSaturated means that writes to Dir wait because its volume works at its limit, which is Rate. It is no failure.
	DiskSaturated Kind = "disk_saturated"
	// Unreachable means that Node has had no answer for Delay from Peer, which is in service and from which it fetched.
	Unreachable Kind = "unreachable"
	// Starved means that work which is ready to run on Node waits about Delay for a processor.
	Starved Kind = "cpu_starved"
)

// Condition is one partial failure.
type Condition struct {
	Kind Kind `json:"kind"`
	// Node has found the condition.
	Node int32 `json:"node"`
	// Peer is set for Unreachable only.
	Peer int32 `json:"peer"`
	// Dir and DirID are the path and the id of a log directory, for the conditions of disks. For the disk of
	// gregor.journal.dir, Dir is the path of the directory's journal instead.
	Dir   string        `json:"dir,omitempty"`
	DirID [16]byte      `json:"dir_id,omitzero"`
	Delay time.Duration `json:"delay_ns"`
	// Rate is set for DiskSaturated only, in bytes a second.
	Rate int64 `json:"bytes_per_second,omitempty"`
	// GivesWay reports that the disks of other brokers do better, so that the replicas in Dir leave the in-sync sets where they can.
	GivesWay bool `json:"gives_way,omitempty"`
	// GivesWayEarly is GivesWay for the topics with gregor.flush.replicas=all-but-one alone, whose appends a stall has blocked.
	// It is set for DiskSlow only.
	GivesWayEarly bool `json:"gives_way_early,omitempty"`
	// Recovering reports that a slow disk is quick again, but not yet for long enough.
	Recovering bool `json:"recovering,omitempty"`
	// StaleName is set for Unreachable if Peer has just started, and its host name does not lead Node to it.
	StaleName StaleName `json:"stale_name,omitzero"`
}

// StaleName is a host name that resolves to none of the addresses of its broker.
type StaleName struct {
	Host string `json:"host"`
	// Resolved and Actual are lists of addresses, with commas between. Resolved is empty if the look-up has failed.
	Resolved string `json:"resolved"`
	Actual   string `json:"actual"`
}

// String says where the name leads.
func (n StaleName) String() string {
	if n.Resolved == "" {
		return fmt.Sprintf("the name %s does not resolve", n.Host)
	}
	return fmt.Sprintf("the name %s resolves to %s, but the broker has %s", n.Host, n.Resolved, n.Actual)
}

// String names the node and the cause.
func (c Condition) String() string {
	switch {
	case c.Kind == DiskHangs:
		return fmt.Sprintf("the disk of node %d under %s hangs: no answer for %v", c.Node, c.Dir, c.Delay.Round(time.Second))
	case c.Kind == DiskSlow && c.Recovering:
		return fmt.Sprintf("the disk of node %d under %s was slow until recently", c.Node, c.Dir)
	case c.Kind == DiskSlow:
		return fmt.Sprintf("the disk of node %d under %s is slow: a sync takes %v", c.Node, c.Dir, c.Delay.Round(10*time.Millisecond))
	case c.Kind == DiskSaturated:
		return fmt.Sprintf("the disk of node %d under %s is saturated at %s/s", c.Node, c.Dir, bytesize.Text(c.Rate))
	case c.Kind == Starved:
		return fmt.Sprintf("node %d lacks CPU time: its work waits %v for a processor", c.Node, c.Delay.Round(10*time.Millisecond))
	case c.Kind == Unreachable && c.StaleName.Host != "":
		return fmt.Sprintf("broker %d cannot reach broker %d: %v", c.Node, c.Peer, c.StaleName)
	case c.Kind == Unreachable:
		return fmt.Sprintf("broker %d cannot reach broker %d: no answer for %v", c.Node, c.Peer, c.Delay.Round(time.Second))
	}
	return fmt.Sprintf("node %d reports %s", c.Node, c.Kind)
}

// Topic has the settings by which a disk's condition holds up a topic.
type Topic struct {
	// Durable is gregor.durable, and AllButOne is set while the topic has gregor.flush.replicas=all-but-one.
	Durable, AllButOne bool
}

// HoldsUp tells whether a replica in Dir is to stay out of the in-sync set. Only durable topics wait for slow syncs.
func (c Condition) HoldsUp(t Topic) bool {
	switch c.Kind {
	case DiskHangs:
		return c.GivesWay
	case DiskSlow:
		return (c.GivesWay && t.Durable) || (c.GivesWayEarly && t.AllButOne)
	default:
		return false
	}
}
