// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

// checkConnectors names the failed connectors of built-in and Java workers alike. It calls none healthy, because the last status
// of a worker that has died is RUNNING.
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
		list = append(list, failedConnectors(evidence.Configs, evidence.Statuses)...)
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

// failedConnectors reports the first failure of each connector. These are warnings, because scripts take doctor's exit status
// for the state of the brokers.
func failedConnectors(configs store.Snapshot, statuses store.StatusSnapshot) (list []Finding) {
	reported := map[string]bool{}
	for _, job := range configs.Jobs() {
		status := statuses.Jobs[job]
		if status.State != store.Failed || reported[job.Connector] {
			continue
		}

		reported[job.Connector] = true
		list = append(list, failedJobFinding(job, status))
	}
	return list
}

// failedJobFinding leaves out the trace. That of a Java plug-in may contain passwords, which only the workers can hide.
func failedJobFinding(job plan.Job, status store.Status) Finding {
	found := "has failed on " + status.WorkerID
	if job.IsTask() {
		found = fmt.Sprintf("task %d %s", job.Task, found)
	}

	return Finding{
		Check: "connector " + command.EscapeControls(job.Connector), State: stateWarning, Found: command.EscapeControls(found),
		Do: "read the cause with gregor connect status, correct it, and restart the connector",
	}
}
