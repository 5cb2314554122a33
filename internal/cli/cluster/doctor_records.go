// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/extension"
)

// recordFindings has one finding for each partition, with the worst of its causes and the offsets from the inspections.
func recordFindings(s *observe.Snapshot, causes []diagnose.Cause) (list []Finding) {
	details := damageReport(inspectedDamage(s))
	texts, lacksSpace := map[string]string{}, map[string]bool{}
	for _, d := range details {
		texts[d.name()] = strings.Join(d.messages(), "; ")
		lacksSpace[d.name()] = slices.ContainsFunc(d.Replicas, func(r replicaDamage) bool { return r.LacksSpace > 0 })
	}

	var records []Finding
	listed := map[string]bool{}
	for _, c := range causes {
		switch {
		case c.Kind == diagnose.CoordinatorFailed || strings.HasPrefix(c.Subject, diagnose.CoordinatorSubject):
			list = append(list, coordinatorFindings(c, s.Inspections[c.Nodes[0]])...)
			continue
		case len(c.Partitions()) == 0: // The damage is in the store.
			list = append(list, findingOf(c))
		}

		for _, name := range slices.DeleteFunc(slices.Clone(c.Partitions()), func(name string) bool { return listed[name] }) {
			listed[name] = true
			f := findingOf(c)
			f.Check = "records of " + name
			if lacksSpace[name] && (c.Kind == diagnose.RecordsDamaged || c.Kind == diagnose.RecordsMissing) {
				f.Do = diagnose.RepairSpaceRemedy
			}
			f.Found = cmp.Or(texts[name], f.Found)
			records = append(records, f)
		}
	}

	// The other details are those of records that were repaired.
	for _, d := range details {
		if !listed[d.name()] {
			f := named("records of "+d.name(), diagnose.RepairedCause(d.name()))[0]
			f.Found = texts[d.name()]
			records = append(records, f)
		}
	}
	if len(records) == 0 {
		records = []Finding{{Check: recordsCheck, State: stateOK, Found: "no broker reports damaged records on its disks"}}
	}
	return append(list, limited(records)...)
}

func inspectedDamage(s *observe.Snapshot) map[client.TopicPartition]map[int32]extension.LogDamage {
	all := map[client.TopicPartition]map[int32]extension.LogDamage{}
	for id, inspection := range s.Inspections {
		for p, d := range inspection.Damage {
			if all[p] == nil {
				all[p] = map[int32]extension.LogDamage{}
			}
			all[p][id] = d
		}
	}
	return all
}

func coordinatorFindings(c diagnose.Cause, inspection observe.Inspection) (list []Finding) {
	for _, name := range c.Partitions() {
		f := named("coordinator of "+name, c)[0]
		for _, p := range inspection.Coordinators {
			if fmt.Sprintf("%s-%d", p.Topic, p.Partition) == name {
				f.Found = fmt.Sprintf("broker %d %s", c.Nodes[0], coordinatorProblemText(p))
			}
		}
		list = append(list, f)
	}
	return list
}
