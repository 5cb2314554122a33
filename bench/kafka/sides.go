// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"

	"gregor/bench/kafka/report"
)

type system int

const (
	gregor system = iota
	kafka
	floor
	bookKeeper
)

// side is a system with its settings.
type side struct {
	name          string
	cluster       string // Sides that have the same name here share their servers.
	system        system
	binary        string
	properties    []string
	ofNodes       [][]string // If it is not empty, it has further properties for each node.
	flush         bool       // Its topics have flush.messages=1.
	allButOne     bool       // Its topics have gregor.flush.replicas=all-but-one.
	journalVolume bool       // Each node has a second volume of the same kind for its journal.
	withoutTLS    bool       // It has no listener for TLS, which would lengthen its start.
	disks         []string   // Each node has a log directory on each of these. Empty means all disks of the session.
	plain         string     // For a side on overlayfs, this names the same side without it.
}

// topicConfigs returns the settings of the topics that the side is measured on.
func (s side) topicConfigs() map[string]string {
	switch {
	case s.flush:
		return map[string]string{"flush.messages": "1"}
	case s.allButOne:
		return map[string]string{"gregor.flush.replicas": "all-but-one"}
	}
	return nil
}

func knownSides(binary, floorBinary string) []side {
	// A bookie writes each entry a second time, into its entry log. The interval brings that work into the bookie's own round.
	const flushInterval = "flushInterval=1000"
	return []side{
		{name: "gregor", cluster: "gregor", system: gregor, binary: binary},
		{name: "gregor-all-but-one", cluster: "gregor-all-but-one", system: gregor, binary: binary, allButOne: true},
		{name: "gregor-unsynced", cluster: "gregor-unsynced", system: gregor, binary: binary, properties: []string{"gregor.durable=false"}},
		{name: "gregor-two-volumes", cluster: "gregor-two-volumes", system: gregor, binary: binary, journalVolume: true},
		{name: "kafka", cluster: "kafka", system: kafka},
		{name: "kafka-flush", cluster: "kafka", system: kafka, flush: true},
		{name: "floor", cluster: "floor", system: floor, binary: floorBinary},
		{name: "bookkeeper", cluster: "bookkeeper", system: bookKeeper, properties: []string{flushInterval}},
		{
			name: "bookkeeper-eager", cluster: "bookkeeper-eager", system: bookKeeper,
			properties: []string{flushInterval, "journalFlushWhenQueueEmpty=true"},
		},
	}
}

// sidesOf returns those of the chosen sides that take part in a row.
func sidesOf(r row, nodes int, chosen []side) []side {
	var sides []side
	for _, s := range chosen {
		if !takesPart(s, r, nodes) {
			continue
		}
		// Kafka gets a log directory on each disk, and is told where to put a topic. So its JVMs need to be warmed only once.
		spansDisks := (s.system == kafka || s.system == floor) && r.setting != newNode
		if !spansDisks {
			s.disks = []string{r.disk}
			s.cluster += "." + r.disk
		}

		switch r.setting {
		case onOverlay:
			sides = append(sides, s)
			s.plain = s.name
			s.name += "-overlayfs"
			s.cluster += ".overlay"
		case newNode:
			s.withoutTLS = true
		}
		sides = append(sides, s)
	}
	return sides
}

func takesPart(s side, r row, nodes int) bool {
	switch {
	case s.allButOne && nodes < 3:
		return false
	case s.journalVolume:
		return r.disk != localDisk
	case s.system == gregor:
		return true
	case s.system == floor:
		return r.hasFloor && nodes == 1
	case r.setting == besideBookKeeper:
		return s.system == bookKeeper || s.flush
	case s.system == bookKeeper || r.setting == onOverlay:
		return false
	default:
		return !s.flush || !(r.withoutFlush || r.setting == newNode)
	}
}

// comparisons divides each Gregor by the other systems, the first Gregor by the further ones, and overlayfs by the plain file system.
func comparisons(sides []side) []report.Comparison {
	var all []report.Comparison
	for i, s := range sides {
		if s.system != gregor {
			continue
		}
		if s.plain != "" {
			all = append(all, report.Comparison{Side: s.name, Against: s.plain})
			continue
		}
		for _, other := range sides[i+1:] {
			if other.plain == "" && (i == 0 || other.system != gregor) {
				all = append(all, report.Comparison{Side: s.name, Against: other.name})
			}
		}
	}
	return all
}

// turns returns the order of n sides in a round. It alternates, so that a drift of the machine does not favour one side.
func turns(n, round int) []int {
	order := make([]int, n)
	for i := range order {
		order[i] = i
	}
	if round%2 == 1 {
		slices.Reverse(order)
	}
	return order
}
