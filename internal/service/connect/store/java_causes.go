// SPDX-License-Identifier: Apache-2.0

package store

import (
	"maps"
	"slices"

	"gregor/internal/diagnose"
)

// IsUsedBy tells whether a Java connector exists, or one of the workers has a Java plug-in.
func (j Java) IsUsedBy(members []string) bool {
	hasJava := func(id string) bool { return j.Reports[id].State != "" && j.Reports[id].State != JavaAbsent }
	return len(j.Claims) > 0 || slices.ContainsFunc(members, hasJava)
}

// JavaCauses returns the faults in the reports of the living workers, and the names that two connectors have.
func (s Snapshot) JavaCauses(members []string) (causes []diagnose.Cause) {
	if !s.Java.IsUsedBy(members) {
		return nil
	}

	for _, id := range members {
		switch r := s.Java.Reports[id]; {
		case r.State == JavaFailed:
			causes = append(causes, diagnose.FailedJavaCause(id, r.Problem))
		case r.State == JavaAbsent:
			causes = append(causes, diagnose.AbsentJavaCause(id, r.Problem))
		case r.State == JavaReady && r.Warning != "":
			causes = append(causes, diagnose.FailedJavaCause(id, r.Warning))
		case r.State == JavaReady && r.Crash != "":
			causes = append(causes, diagnose.RestartedJavaCause(id, r.Crash))
		case r.Crash != "":
			causes = append(causes, diagnose.FailedJavaCause(id, r.Crash))
		}
	}
	for _, name := range s.Names() {
		if _, claimed := s.Java.Claims[name]; claimed {
			causes = append(causes, diagnose.SharedNameCause(name))
		}
	}
	return append(causes, differingPlugins(s.Java.Reports, members)...)
}

// differingPlugins compares the workers that have any.
func differingPlugins(reports map[string]JavaReport, members []string) (causes []diagnose.Cause) {
	members = slices.DeleteFunc(slices.Clone(members), func(id string) bool { return len(reports[id].Plugins) == 0 })
	sums := map[string]map[string]string{} // by plug-in and worker
	for _, id := range members {
		for _, p := range reports[id].Plugins {
			if sums[p.Name] == nil {
				sums[p.Name] = map[string]string{}
			}
			sums[p.Name][id] = p.Sum
		}
	}

	for _, name := range slices.Sorted(maps.Keys(sums)) {
		if i := slices.IndexFunc(members, func(id string) bool { return sums[name][id] != sums[name][members[0]] }); i >= 0 {
			causes = append(causes, diagnose.DifferingPluginCause(name, members[0], members[i]))
		}
	}
	return causes
}
