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

var serviceTitles = map[string]string{activity.RegistryService: "the schema registry", activity.ConnectService: "Connect"}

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
		for _, s := range report.Services {
			if s.Group == "" || serviceTitles[s.Name] == "" {
				continue
			}
			hosted = append(hosted, s)
			if s.Problem != "" {
				list = append(list, Finding{
					Check: serviceStateCheck, State: stateWarning, Nodes: []int32{report.Broker},
					Found: fmt.Sprintf("%s on broker %d cannot work: %s", serviceTitles[s.Name], report.Broker, s.Problem),
					Do:    "remove that cause; the broker's log has the details",
				})
			}
		}
	}

	names := slices.DeleteFunc(all.Names(), func(name string) bool { return stateTopicOf(name, all, hosted).service == "" })
	if len(names) == 0 {
		return list
	}
	policies := topicowner.CleanupPolicies(ctx, cl, names)
	for _, name := range names {
		list = append(list, stateTopicOf(name, all, hosted).judge(all[name], policies[name])...)
	}
	return list
}

// stateTopic is a topic of a registry or of Connect's workers. Its zero value is any other topic.
type stateTopic struct {
	service           string
	needsOnePartition bool
}

// stateTopicOf also goes by the usual names, because a service that cannot start shows no other trace.
func stateTopicOf(name string, all kadm.TopicDetails, hosted []activity.Service) stateTopic {
	for _, s := range hosted {
		if slices.Contains(s.Topics, name) {
			return stateTopic{s.Name, name == s.OrderedTopic}
		}
	}

	switch (servicetopic.List{}).Kind(name, all.Has) {
	case servicetopic.Schemas:
		return stateTopic{activity.RegistryService, true}
	case servicetopic.Workers:
		return stateTopic{activity.ConnectService, strings.HasSuffix(name, "configs") || strings.HasSuffix(name, "config")}
	default:
		return stateTopic{}
	}
}

// judge takes "" for a cleanup.policy that is not known.
func (s stateTopic) judge(t kadm.TopicDetail, policy string) (list []Finding) {
	cannot := serviceTitles[s.service] + " cannot start with the topic " + t.Topic
	if s.needsOnePartition && len(t.Partitions) > 1 {
		list = append(list, Finding{
			Check: serviceStateCheck, State: stateWarning,
			Found: fmt.Sprintf("%s, which has %d partitions instead of 1", cannot, len(t.Partitions)),
			Do:    "stop the service, copy the records to a compacted topic with 1 partition, and start the service with that topic",
		})
	}
	if policy != "" && policy != "compact" {
		list = append(list, Finding{
			Check: serviceStateCheck, State: stateWarning,
			Found: fmt.Sprintf("%s refuses the topic %s after its next start, because cleanup.policy=%s can delete its state",
				serviceTitles[s.service], t.Topic, policy),
			Do: diagnose.Command("config set {} cleanup.policy=compact", t.Topic),
		})
	}
	return list
}
