// SPDX-License-Identifier: Apache-2.0

package topicowner

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/streamsapp"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
)

// stepTimeout bounds each request, so that a broker that hangs does not block a command.
const stepTimeout = 3 * time.Second

// Read returns the owners of some topics. What the user may not ask, and what no broker answers in
// time, is left out, so that in the worst case only the topics' names count.
func Read(ctx context.Context, cl *kgo.Client, topics ...string) map[string]*Owner {
	c := Cluster{Compacted: func(some []string) []string { return mayBeCompacted(ctx, cl, some) }}
	c.Topics = listTopics(ctx, cl, topics)

	var asking sync.WaitGroup
	asking.Go(func() {
		c.Groups = listGroups(ctx, cl)
		c.GlobalTables = ReadGlobalTables(ctx, cl, c.Groups)
	})
	for _, report := range ReadServices(ctx, cl) {
		c.Services = append(c.Services, report.Services...)
	}
	asking.Wait()
	return c.Owners(topics...)
}

func listTopics(ctx context.Context, cl *kgo.Client, fallback []string) []string {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	all, err := kadm.NewClient(cl).ListTopicsWithInternal(ctx)
	if err != nil {
		return slices.Sorted(slices.Values(fallback))
	}
	return all.Names()
}

func listGroups(ctx context.Context, cl *kgo.Client) (groups []Group) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	listed, _ := kadm.NewClient(cl).ListGroups(ctx) // After an error, some brokers may have answered.
	for _, g := range listed.Sorted() {
		groups = append(groups, Group{g.Group, g.ProtocolType, !slices.Contains([]string{"", "Empty", "Dead"}, g.State)})
	}
	return groups
}

// ReadGlobalTables returns one application for each topic of a global table. Only the applications
// that use the streams protocol describe their topology to the brokers.
func ReadGlobalTables(ctx context.Context, cl *kgo.Client, groups []Group) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	stores := make([][]kmsg.TopologyDescriptionGlobalStore, len(groups))
	var asking sync.WaitGroup
	for i, g := range groups {
		if g.Protocol != "streams" {
			continue
		}
		asking.Go(func() {
			const withDescription = true
			described, err := streamsapp.Describe(ctx, cl, g.ID, withDescription)
			if err == nil && described.TopologyDescription != nil {
				stores[i] = described.TopologyDescription.GlobalStores
			}
		})
	}
	asking.Wait()

	applications := map[string]string{}
	for i, g := range groups {
		for _, store := range stores[i] {
			for _, topic := range store.Source.SourceTopics {
				applications[topic] = g.ID
			}
		}
	}
	return applications
}

// Report is one broker's answer about its services.
type Report struct {
	Broker   int32
	Services []activity.Service
	Err      error
}

// ReadServices asks all brokers. It returns nothing to a user without Describe on the cluster,
// because each refusal would be a record in the audit log.
func ReadServices(ctx context.Context, cl *kgo.Client) []Report {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	cluster, err := req.RequestWith(ctx, cl)
	if err != nil || !slices.Contains(kadm.DecodeACLOperations(cluster.ClusterAuthorizedOperations), kadm.OpDescribe) {
		return nil
	}

	reports := make([]Report, len(cluster.Brokers))
	var asking sync.WaitGroup
	for i, b := range cluster.Brokers {
		asking.Go(func() {
			details, err := brokercall.Details.Do(ctx, cl.Broker(int(b.NodeID)), activity.DetailsRequest{Services: true})
			reports[i] = Report{b.NodeID, details.Services, err}
		})
	}
	asking.Wait()
	return reports
}

// mayBeCompacted includes the topics whose settings cannot be read.
func mayBeCompacted(ctx context.Context, cl *kgo.Client, topics []string) []string {
	policies := CleanupPolicies(ctx, cl, topics)
	return slices.DeleteFunc(topics, func(topic string) bool { return policies[topic] != "" && policies[topic] != "compact" })
}

// CleanupPolicies returns cleanup.policy by topic, without the topics whose settings cannot be read.
func CleanupPolicies(ctx context.Context, cl *kgo.Client, topics []string) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	described, err := kadm.NewClient(cl).ListTopicsWithInternal(kadm.WithAuthorizedOps(ctx), topics...)
	if err != nil {
		return nil
	}

	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		if !slices.Contains(described[topic].AuthorizedOperations, kadm.OpDescribeConfigs) {
			continue // Each refusal would be a record in the audit log.
		}
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"cleanup.policy"},
		})
	}
	if len(req.Resources) == 0 {
		return nil
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil
	}

	policies := map[string]string{}
	for _, r := range resp.Resources {
		if len(r.Configs) == 1 && r.Configs[0].Value != nil {
			policies[r.ResourceName] = *r.Configs[0].Value
		}
	}
	return policies
}
