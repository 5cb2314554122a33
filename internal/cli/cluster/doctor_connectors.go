// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/service/connect/store"
)

// checkConnectors names the failed and stalled connectors of built-in and Java workers alike. It calls none healthy, because
// the last status of a worker that has died is RUNNING.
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
	return connectorFindings(nil, diagnose.Causes(facts, time.Now()))
}
