// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/topicowner"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/extension"
)

const serviceStateCheck = "service state"

// checkServiceState finds a registry or a Connect worker that cannot work, or whose topics will keep
// it from working after its next start. Like those about connectors, the findings are warnings,
// because they must not hold up an update of the brokers.
func checkServiceState(ctx context.Context, cl *kgo.Client, responding []int32) (list []Finding) {
	all, err := kadm.NewClient(cl).ListTopics(ctx)
	if err != nil {
		return []Finding{unknownFinding(serviceStateCheck, client.ErrorText(err))}
	}

	var hosted []activity.Service
	for _, report := range topicowner.ReadServices(ctx, cl) {
		if report.Err != nil && !errors.Is(report.Err, extension.ErrAbsent) && slices.Contains(responding, report.Broker) {
			reason := fmt.Sprintf("broker %d: %s", report.Broker, client.ErrorText(report.Err))
			list = append(list, unknownFinding(serviceStateCheck, reason))
		}
		hosted = append(hosted, report.Services...)
		list = append(list, named(serviceStateCheck, diagnose.ServiceCauses(report.Broker, report.Services)...)...)
	}

	names := slices.DeleteFunc(all.Names(), func(name string) bool { return diagnose.ServiceTopicOf(name, all.Has, hosted).Service == "" })
	if len(names) == 0 {
		return list
	}
	policies := topicowner.CleanupPolicies(ctx, cl, names)
	for _, name := range names {
		t := diagnose.ServiceTopicOf(name, all.Has, hosted)
		t.Partitions, t.Policy = len(all[name].Partitions), policies[name]
		list = append(list, named(serviceStateCheck, diagnose.ServiceTopicCauses(t)...)...)
	}
	return list
}
