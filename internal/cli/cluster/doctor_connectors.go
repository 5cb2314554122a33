// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/tablesink"
)

const tablesCheck = "tables of connector "

// checkConnectors names the failed and stalled connectors of built-in and Java workers alike. It calls none healthy, because
// the last status of a worker that has died is RUNNING. Only what tasks say about their tables has a time.
func checkConnectors(ctx context.Context, cl *kgo.Client) (list []Finding) {
	unknown := func(what string, err error) Finding {
		return unknownFinding("connectors", what+" cannot be read: "+client.ErrorText(err))
	}

	// Without a group of workers, topics that are named like those of Connect may belong to any program.
	clusters, err := countConnectGroups(ctx, cl)
	if err != nil {
		return []Finding{unknown("the groups of Connect", err)}
	}
	if clusters == 0 {
		return nil
	}

	all, err := kadm.NewClient(cl).ListTopics(ctx)
	if err != nil {
		return []Finding{unknown("the topics", err)}
	}

	pairs := connectTopics(all)
	for _, pair := range pairs {
		evidence, err := readEvidence(ctx, cl, pair)
		if err != nil {
			list = append(list, unknown("topic "+pair.configs+" or "+pair.statuses, err))
			continue
		}
		list = append(list, judgeConnectors(evidence.Configs, evidence.Statuses)...)
	}
	return append(list, uncheckedConnectClusters(clusters, len(pairs))...)
}

// uncheckedConnectClusters reports the groups of workers whose topics have other names or are hidden from the user.
func uncheckedConnectClusters(clusters, checked int) []Finding {
	if clusters <= checked {
		return nil
	}

	reason := fmt.Sprintf("%d of %d Connect clusters have no visible topics named like X-configs and X-status", clusters-checked, clusters)
	return []Finding{unknownFinding("connectors", reason)}
}

// judgeConnectors leaves out the traces. That of a Java plug-in may contain passwords, which only the workers can hide.
func judgeConnectors(configs store.Snapshot, statuses store.StatusSnapshot) []Finding {
	facts := &diagnose.Facts{}
	for _, job := range configs.Jobs() {
		status := statuses.Jobs[job]
		status.Trace = ""
		facts.ConnectorJobs = append(facts.ConnectorJobs, status.Fact(job))
	}
	causes := diagnose.Causes(facts, time.Now())
	list := connectorFindings(nil, causes)

	samples := map[string][]store.BacklogSample{}
	for _, job := range configs.Jobs() {
		if job.IsTask() {
			samples[job.Connector] = append(samples[job.Connector], statuses.Jobs[job].Backlog)
			// A gap and an overflow are reported below, where they replace lines that say ok.
			source := store.Status{SourceReport: statuses.Jobs[job].SourceReport}
			list = append(list, named(tablesCheck+job.Connector, source.TablesFact(job).Causes(time.Now())...)...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(samples)) {
		hasTables := slices.ContainsFunc(samples[name], func(b store.BacklogSample) bool { return b.At != 0 })
		if hasTables && !slices.ContainsFunc(causes, func(c diagnose.Cause) bool { return c.Subject == name }) {
			list = append(list, tablesFinding(name, samples[name], time.Now()))
		}
		list = append(list, overflowFindings(name, samples[name], time.Now())...)
	}
	return list
}

// overflowFindings still names the values once they are no cause any more, since queries of their column miss them.
func overflowFindings(connector string, samples []store.BacklogSample, now time.Time) (list []Finding) {
	check := "columns of connector " + command.EscapeControls(connector)
	for task, b := range samples {
		t := diagnose.Tables{Connector: connector, Task: task, Overflow: b.Overflow, OverflowAt: time.UnixMilli(b.OverflowAt)}
		if causes := t.Causes(now); len(causes) > 0 {
			list = append(list, named(check, causes...)...)
		} else if t.Overflow != "" {
			list = append(list, Finding{Check: check, State: stateOK, Found: command.EscapeControls(t.OverflowNote()), hasCaveat: true})
		}
	}
	return list
}

// unknownTables points to the command that can say more.
func unknownTables(connector, reason string) Finding {
	f := unknownFinding(tablesCheck+command.EscapeControls(connector), reason)
	f.Do = diagnose.Command("connect status", connector)
	return f
}

// tablesFinding gets a sample for each task of a connector that is not behind. An old one may be that of a worker that has died.
func tablesFinding(connector string, samples []store.BacklogSample, now time.Time) Finding {
	check := tablesCheck + command.EscapeControls(connector)
	var age, sampleAge time.Duration
	var unknown string
	for task, b := range samples {
		since := now.Sub(time.UnixMilli(b.At))
		if b.Age < 0 || since.Abs() > 3*store.BacklogInterval {
			return unknownTables(connector, fmt.Sprintf("task %d has not reported recently whether its tables are up to date", task))
		}
		if b.HasGap {
			return named(check, diagnose.Tables{Connector: connector, Task: task, Gap: b.GapNote()}.Causes(now)...)[0]
		}
		if b.WithoutSnapshot != "" {
			unknown += "; " + command.EscapeControls(b.SnapshotNote())
		}
		age, sampleAge = max(age, time.Duration(b.Age)*time.Millisecond), max(sampleAge, since)
	}

	hasSkipped := slices.ContainsFunc(samples, func(b store.BacklogSample) bool { return b.HasSkipped })
	isUnconfirmed := slices.ContainsFunc(samples, func(b store.BacklogSample) bool { return b.IsUnconfirmed })
	found := "they had all records"
	if age > 0 {
		found = fmt.Sprintf("the oldest record that was not in its table was %v old", age.Round(time.Second))
	} else if hasSkipped || unknown != "" {
		found = "no record was waiting"
	} else if isUnconfirmed {
		found += " of their topics, but " + tablesink.UnconfirmedNote + "; " + tablesink.UncomparedNote
	} else {
		found += "; " + tablesink.UncomparedNote
	}
	if hasSkipped {
		found += "; a table lacks bad records that were skipped, as errors.tolerance allows"
	}
	found = fmt.Sprintf("%v ago, %s", sampleAge.Round(time.Second), found+unknown)
	if slices.ContainsFunc(samples, hasCauseForDoubt) {
		return unknownTables(connector, found)
	}
	return Finding{Check: check, State: stateOK, Found: found, hasCaveat: hasSkipped || isUnconfirmed || unknown != ""}
}

// hasCauseForDoubt is false if a topic merely shows no snapshot, which is permanent and harmless for a
// table that was empty at first.
func hasCauseForDoubt(b store.BacklogSample) bool {
	return b.DoubtReason != "" && b.DoubtReason != tablesink.NoSnapshotReason
}
