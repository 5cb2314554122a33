// SPDX-License-Identifier: Apache-2.0

// Package deadletters sends the dead letters of a share group back (redrive.go), and finds out whether its dead-letter topic can work.
// The brokers accept any name as the setting, and notice an obstacle only when the first record fails.
package deadletters

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
)

// warningTimeout keeps a broker that hangs from delaying the change that Warning is about.
const warningTimeout = 5 * time.Second

// Warning returns a sentence if a value of dlq.GroupTopic names a topic that is not known to work.
// Otherwise it returns "".
func Warning(ctx context.Context, cl *kgo.Client, group, value string) string {
	topic := strings.TrimSpace(value)
	if topic == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, warningTimeout)
	defer cancel()

	var obstacle string
	cluster, err := kadm.NewClient(cl).BrokerMetadata(ctx)
	if err == nil {
		obstacle, err = Obstacle(ctx, cl, cluster.Controller, group, topic) // Clients are told a live broker as the controller.
	}
	switch {
	case err != nil:
		return fmt.Sprintf("It is unknown whether the topic %s can take dead letters: %s", topic, client.ErrorText(err))
	case obstacle != "":
		return fmt.Sprintf("The topic %s cannot take dead letters: %s.", topic, obstacle)
	}
	return ""
}

// TopicOf returns the dead-letter topic of a group, or "" if the group has none.
func TopicOf(ctx context.Context, to kmsg.Requestor, group string) (string, error) {
	s, err := describe(ctx, to, kmsg.ConfigResourceTypeGroupConfig, group, dlq.GroupTopic)
	return s[dlq.GroupTopic], err
}

// Obstacle asks one broker what keeps a topic from taking the dead letters of a group, and returns "" if nothing does.
func Obstacle(ctx context.Context, cl *kgo.Client, broker int32, group, topic string) (string, error) {
	to := cl.Broker(int(broker))
	if obstacle, err := FeatureObstacle(ctx, to); obstacle != "" || err != nil {
		return obstacle, err
	}

	ofBroker, err := BrokerSettings(ctx, cl, broker)
	if err != nil {
		return "", err
	}
	ofTopic, err := describe(ctx, to, kmsg.ConfigResourceTypeTopic, topic)
	if errors.Is(err, kerr.InvalidTopicException) {
		return "that is not a valid name for a topic", nil
	}
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return "", err
	}

	if obstacle := dlq.Check(topic, ofBroker[dlq.BrokerPrefix], config.IsTrue(ofBroker[dlq.BrokerAutoCreate]), ofTopic); obstacle != nil {
		return obstacle.Error(), nil //nolint:nilerr // The obstacle is the result.
	}
	return checkSubscriptions(ctx, cl, group, topic)
}

// FeatureObstacle returns why the cluster writes no dead letters at all, or "".
func FeatureObstacle(ctx context.Context, to kmsg.Requestor) (string, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor", "1"
	versions, err := req.RequestWith(ctx, to)
	if err == nil {
		err = kerr.ErrorForCode(versions.ErrorCode)
	}
	if err != nil || slices.ContainsFunc(versions.FinalizedFeatures, bringsDeadLetters) {
		return "", err
	}
	return "the feature share.version is below 2; raise it with gregor kafka-features", nil
}

// BrokerSettings returns the values of dlq.BrokerPrefix and dlq.BrokerAutoCreate.
func BrokerSettings(ctx context.Context, cl *kgo.Client, broker int32) (map[string]string, error) {
	name := strconv.Itoa(int(broker))
	return describe(ctx, cl.Broker(int(broker)), kmsg.ConfigResourceTypeBroker, name, dlq.BrokerPrefix, dlq.BrokerAutoCreate)
}

// checkSubscriptions returns an obstacle if a member of the group reads the topic. It lists the groups first, because the search for
// a coordinator would create the offsets topic of a new cluster.
func checkSubscriptions(ctx context.Context, cl *kgo.Client, group, topic string) (string, error) {
	existing, err := ShareGroups(ctx, cl)
	if err != nil || !slices.Contains(existing, group) {
		return "", err
	}
	resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}}).RequestWith(ctx, cl)
	if err != nil {
		return "", err
	}

	for _, g := range resp.Groups {
		if err := client.CodeError(g.ErrorCode, g.ErrorMessage); err != nil {
			return "", err
		}
		for _, m := range g.Members {
			if slices.Contains(m.SubscribedTopicNames, topic) {
				return "the group itself reads it, so a record that fails there waits without end; read it with another group", nil
			}
		}
	}
	return "", nil
}

// ShareGroups lists the share groups that the user may describe.
func ShareGroups(ctx context.Context, cl *kgo.Client) (groups []string, _ error) {
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	for _, g := range resp.Groups {
		if strings.EqualFold(g.GroupType, admin.ShareGroup) {
			groups = append(groups, g.Group)
		}
	}
	return groups, client.CodeError(resp.ErrorCode, nil)
}

func bringsDeadLetters(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
	return f.Name == "share.version" && f.MaxVersionLevel >= 2
}

type settings map[string]string

// describe returns all settings if no keys are given.
func describe(ctx context.Context, to kmsg.Requestor, kind kmsg.ConfigResourceType, name string, keys ...string) (settings, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: keys}}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}

	found := settings{}
	for _, resource := range resp.Resources {
		if err := client.CodeError(resource.ErrorCode, resource.ErrorMessage); err != nil {
			return nil, err
		}
		for _, c := range resource.Configs {
			if c.Value != nil {
				found[c.Name] = strings.TrimSpace(*c.Value)
			}
		}
	}
	return found, nil
}
