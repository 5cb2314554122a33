// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/diagnose/condition"
)

// IsPartialFailure tells whether the cause lies at one node that runs and does not work.
func (c Cause) IsPartialFailure() bool {
	return c.Kind == DiskHangs || c.Kind == DiskSlow || c.Kind == BrokerCutOff || c.Kind == BrokerNameStale || c.Kind == CPUStarved
}

// conditions returns each partial failure once. What a broker says of itself counts for more than what others have heard of it.
func (f *Facts) conditions() (all []condition.Condition) {
	for _, b := range keep(f.Brokers, Broker.Reporting) {
		for _, c := range b.Conditions {
			origin := f.broker(c.Node)
			outdated := c.Node != b.ID && (b.NoController || origin.Reporting() || origin.Port == Refuses)
			listed := slices.ContainsFunc(all, func(x condition.Condition) bool {
				return x.Kind == c.Kind && x.Node == c.Node && x.Peer == c.Peer && x.Dir == c.Dir
			})
			if !outdated && !listed {
				all = append(all, c)
			}
		}
	}
	return all
}

// partialFailures returns the causes of nodes that run and do not work, by node.
func (f *Facts) partialFailures() map[int32][]Cause {
	conditions := f.conditions()
	causes := map[int32][]Cause{}
	for _, c := range conditions {
		switch c.Kind {
		case condition.DiskHangs, condition.DiskSlow:
			causes[c.Node] = append(causes[c.Node], stalledDisk(c))
		case condition.Starved:
			causes[c.Node] = append(causes[c.Node], starved(c))
		default: // Cut connections follow below. A saturated disk has not failed, and the conditions of later releases are skipped.
		}
	}

	// A node that waits for its disk or a processor may fail to answer, or to follow the controllers, although the network works.
	hangs := func(id int32) bool { return hasKind(causes[id], DiskHangs, CPUStarved) }
	cuts := keep(conditions, func(c condition.Condition) bool {
		return c.Kind == condition.Unreachable && f.peerRuns(c) && !hangs(c.Peer) && !hangs(c.Node)
	})
	for _, c := range cuts {
		if c.StaleName.Host != "" && !hasKind(causes[c.Peer], BrokerNameStale) {
			causes[c.Peer] = append(causes[c.Peer], staleName(c))
		}
	}
	byNode := attributeCuts(keep(cuts, func(c condition.Condition) bool { return c.StaleName.Host == "" }))
	hasController := len(f.Quorum.Voters) > 0 && !f.Quorum.Leaderless
	for _, b := range f.Brokers {
		fromControllers := hasController && b.Fenced && b.Reporting() && b.NoController && !hangs(b.ID)
		if fromControllers || len(byNode[b.ID]) > 0 {
			causes[b.ID] = append(causes[b.ID], cutOff(b.ID, byNode[b.ID], fromControllers))
		}
	}
	return causes
}

// DiskState is Disk.State with what the broker reports of the disk's speed.
func (b Broker) DiskState(d Disk) (Kind, Severity) {
	kind, severity := d.State()
	if b.lacksInodes(d) {
		kind, severity = d.kindWithoutInodes(), Problem
	}
	for _, c := range b.Conditions {
		// The path of a disk is absolute, and that of a condition is as it was configured.
		same := c.Dir == d.Path || strings.HasSuffix(d.Path, string(filepath.Separator)+filepath.Clean(c.Dir))
		switch {
		case c.Node != b.ID || !same || !b.Reporting():
		case c.Kind == condition.DiskHangs:
			return DiskHangs, Problem
		case c.Kind == condition.DiskSlow && severity != Problem:
			return DiskSlow, Warning
		case c.Kind == condition.DiskSaturated && (kind == "" || kind == DiskCordoned):
			return DiskSaturated, Warning
		}
	}
	return kind, severity
}

func stalledDisk(d condition.Condition) Cause {
	c := brokerCause(DiskSlow, d.Node, "A disk of node %d is slow", Say("A sync in {} takes {}.", Name(d.Dir), roundedDelay(d.Delay)))
	switch {
	case d.Kind == condition.DiskHangs:
		c = brokerCause(DiskHangs, d.Node, "A disk of node %d hangs",
			Say("A write to {} has not returned for {}. Check the device, its mount and the kernel's log.", Name(d.Dir), Duration(d.Delay)))
		c.Severity = Problem
	case d.Recovering:
		c.Detail = Say("Syncs in {} were slow until recently. This warning ends if they stay quick.", Name(d.Dir))
	case d.GivesWay:
		c.Detail = c.Detail.and("Any replicas on that disk leave the in-sync sets where min.insync.replicas allows it. " +
			"Check the device and its other load.")
	case d.GivesWayEarly:
		c.Detail = c.Detail.and("The replicas of topics with gregor.flush.replicas=all-but-one on that disk leave the in-sync sets " +
			"where min.insync.replicas allows it. Other writes with acks=all wait for the disk. Check the device and its other load.")
	default:
		c.Detail = c.Detail.and("Writes with acks=all wait for it. Check the device and its other load.")
	}
	c.Subject += ":" + d.Dir
	c.Command = Command("cluster status")
	return c
}

func starved(s condition.Condition) Cause {
	c := brokerCause(CPUStarved, s.Node, "Node %d lacks CPU time",
		Say("Its threads wait {} for a CPU. Raise its CPU limit, or move other load away.", roundedDelay(s.Delay)))
	c.Command = Command("cluster status")
	return c
}

func roundedDelay(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }

// peerRuns tells whether a broker that another cannot reach is known to run: it responds here, or a controller still
// gets its heartbeats. Otherwise the network need not be at fault, and the survivor of a lost majority would be blamed.
func (f *Facts) peerRuns(c condition.Condition) bool {
	peer := f.broker(c.Peer)
	if peer.Reporting() {
		return true
	}
	wouldBeFenced := !f.Quorum.Leaderless && !f.broker(c.Node).NoController
	return wouldBeFenced && !peer.Fenced && peer.Port != Refuses && peer.Port != Expired
}

// attributeCuts assigns each cut connection to the end that has lost more brokers, or else to the one that cannot be reached.
func attributeCuts(cuts []condition.Condition) map[int32][]condition.Condition {
	lost := map[int32]int{}
	counted := map[[2]int32]bool{}
	for _, c := range cuts {
		pair := [2]int32{min(c.Node, c.Peer), max(c.Node, c.Peer)}
		if !counted[pair] {
			counted[pair] = true
			lost[c.Node]++
			lost[c.Peer]++
		}
	}

	byNode := map[int32][]condition.Condition{}
	for _, c := range cuts {
		at := c.Peer
		if lost[c.Node] > lost[c.Peer] {
			at = c.Node
		}
		byNode[at] = append(byNode[at], c)
	}
	return byNode
}

func cutOff(id int32, cuts []condition.Condition, fromControllers bool) Cause {
	inbound, outbound := map[string]bool{}, map[string]bool{}
	for _, c := range cuts {
		if c.Peer == id {
			inbound[fmt.Sprint("broker ", c.Node)] = true
		} else {
			outbound[fmt.Sprint("broker ", c.Peer)] = true
		}
	}
	if fromControllers {
		outbound["the active controller"] = true
	}

	c := brokerCause(BrokerCutOff, id, "Broker %d is cut off from other nodes", Say("It runs."))
	if len(inbound) > 0 {
		c.Detail = c.Detail.and("It cannot be reached from {}.", List(slices.Sorted(maps.Keys(inbound))))
	}
	if len(outbound) > 0 {
		c.Detail = c.Detail.and("It cannot reach {}.", List(slices.Sorted(maps.Keys(outbound))))
	}
	c.Detail = c.Detail.and("Check the network between them with its MTU, and the addresses and certificates of the listeners for nodes.")
	c.Severity = Problem
	c.Command = Command("cluster status")
	return c
}

func staleName(cut condition.Condition) Cause {
	name := cut.StaleName
	detail := Say("It has just started, and broker {} cannot resolve its name {}. DNS may remember for a while that the name was missing.",
		cut.Node, Name(name.Host))
	if name.Resolved != "" {
		detail = Say("It has just started with the address {}, but for broker {} its name {} resolves to {}.",
			Name(name.Actual), cut.Node, Name(name.Host), Name(name.Resolved))
		detail = detail.and("DNS keeps an old address for a while, on Kubernetes for about 30 seconds.")
	}

	c := brokerCause(BrokerNameStale, cut.Peer, "The host name of broker %d does not resolve to its address", detail)
	c.Detail = c.Detail.and("If this lasts, check the DNS record, and any proxy or NAT that the name leads to.")
	c.Severity = Problem
	c.Command = Command("cluster status")
	return c
}
