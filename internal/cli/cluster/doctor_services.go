// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/topicowner"
	"gregor/internal/config/servicetopic"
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
		running := slices.DeleteFunc(report.Services, func(s activity.Service) bool {
			return s.Group == "" || s.Name == activity.AuditService
		})
		hosted = append(hosted, running...)
		list = append(list, named(serviceStateCheck, diagnose.ServiceCauses(report.Broker, running)...)...)
	}

	names := slices.DeleteFunc(all.Names(), func(name string) bool { return stateTopicOf(name, all, hosted).Service == "" })
	if len(names) == 0 {
		return list
	}
	policies := topicowner.CleanupPolicies(ctx, cl, names)
	for _, name := range names {
		t := stateTopicOf(name, all, hosted)
		t.Topic, t.Policy = name, policies[name]
		t.Partitions = len(all[name].Partitions)
		list = append(list, named(serviceStateCheck, t.Causes()...)...)
	}
	return list
}

// stateTopicOf also goes by the usual names, because a service that cannot start shows no other trace.
// It returns the zero value for a topic of neither a registry nor Connect's workers.
func stateTopicOf(name string, all kadm.TopicDetails, hosted []activity.Service) diagnose.ServiceTopic {
	for _, s := range hosted {
		if slices.Contains(s.Topics, name) {
			return diagnose.ServiceTopic{Service: s.Name, NeedsOnePartition: name == s.OrderedTopic}
		}
	}

	switch (servicetopic.List{}).Kind(name, all.Has) {
	case servicetopic.Schemas:
		return diagnose.ServiceTopic{Service: activity.RegistryService, NeedsOnePartition: true}
	case servicetopic.Workers:
		isConfigs := strings.HasSuffix(name, "configs") || strings.HasSuffix(name, "config")
		return diagnose.ServiceTopic{Service: activity.ConnectService, NeedsOnePartition: isConfigs}
	default:
		return diagnose.ServiceTopic{}
	}
}
