// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/kafkaclient"
)

// side is one of a flow's clusters, and the prefix of its settings.
type side string

const (
	sourceSide side = "source"
	targetSide side = "target"

	adminRole    = kafkaclient.Admin
	consumerRole = kafkaclient.Consumer
	producerRole = kafkaclient.Producer
)

func (s side) alias(c connect.Config) string {
	return cmp.Or(c.String(string(s)+".cluster.alias"), string(s))
}

// syncsSide returns the cluster that holds the topic of offset syncs.
func syncsSide(c connect.Config) side { return side(c.String("offset-syncs.topic.location")) }

func syncsTopic(c connect.Config) string { return policyOf(c).OffsetSyncs(syncsSide(c) == targetSide) }

// isConnectionProperty reports whether a property of a cluster applies to all its clients. Kafka ignores the others there.
func isConnectionProperty(name string) bool {
	return name == "bootstrap.servers" || name == "security.protocol" || strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "ssl.")
}

// clientSpec layers SIDE.cluster.*, ROLE.* and SIDE.ROLE.* (Kafka: MirrorConnectorConfig.java).
func clientSpec(c connect.Config, s side, role string) kafkaclient.Spec {
	spec := kafkaclient.Spec{Role: role, Properties: map[string]string{}, Settings: map[string]string{}, Destination: s == targetSide}
	add := func(prefix string, applies func(name string) bool) {
		for name, value := range c.Prefixed(prefix) {
			if applies(name) && (name != "bootstrap.servers" || strings.TrimSpace(value) != "") {
				spec.Properties[name], spec.Settings[name] = strings.TrimSpace(value), prefix+name
			}
		}
	}
	isClients := func(name string) bool {
		return !strings.HasPrefix(name, "override.") && name != "timeout.ms" && name != "poll.timeout.ms"
	}
	add(string(s)+".cluster.", isConnectionProperty)
	add(role+".", isClients)
	add(string(s)+"."+role+".", isClients)
	if brokers, ok := spec.Properties["bootstrap.servers"]; ok {
		spec.Properties["bootstrap.servers"] = withoutListenerNames(brokers)
	}
	if c.Has(jaasEntries) && lacksLogin(spec.Properties) {
		spec.Properties["sasl.jaas.config"] = clientEntry(c[jaasEntries])
		spec.Settings["sasl.jaas.config"] = jaasEntries
	}
	if role == consumerRole {
		spec.Properties["allow.auto.create.topics"] = "false" // Asking for a deleted topic must not bring it back.
	}

	id := fmt.Sprintf("%s->%s|%s|%s-%s", c.String(sourceAlias), c.String(targetAlias), c.String("name"), s, role)
	spec.Properties["client.id"] = strings.TrimPrefix(spec.Properties["client.id"]+"|"+id, "|")
	return spec
}

// cluster is a client of one side, which explains its errors.
type cluster struct {
	alias  string
	client *kgo.Client
	admin  *kadm.Client
}

// openCluster returns a client that only sends requests. It is closed when ctx ends.
func openCluster(ctx context.Context, c connect.Config, s side, role string) (*cluster, error) {
	return openSpec(ctx, s.alias(c), clientSpec(c, s, role))
}

func openSpec(ctx context.Context, alias string, spec kafkaclient.Spec) (*cluster, error) {
	rt, err := kafkaclient.RuntimeFrom(ctx)
	if err != nil {
		return nil, err
	}
	cl, err := rt.NewClient(spec, kafkaclient.FewRetries())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, cl.Close)
	return &cluster{alias: alias, client: cl, admin: kadm.NewClient(cl)}, nil
}

// openBoth returns the admin clients of a flow, which are closed when ctx ends.
func openBoth(ctx context.Context, c connect.Config) (source, target *cluster, err error) {
	if source, err = openCluster(ctx, c, sourceSide, adminRole); err != nil {
		return nil, nil, err
	}
	target, err = openCluster(ctx, c, targetSide, adminRole)
	return source, target, err
}

// beginRound returns the context of one round of requests.
func beginRound(ctx context.Context, c connect.Config) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.Millis("admin.timeout.ms"))
}

func isDryRun(ctx context.Context) bool {
	rt, err := kafkaclient.RuntimeFrom(ctx)
	return err == nil && rt.IsDryRun()
}

func (k *cluster) explain(err error, action, permission string) error {
	return kafkaclient.Request{Cluster: k.alias, Action: action, Permission: permission}.Explain(err)
}

func (k *cluster) id(ctx context.Context) (string, error) {
	metadata, err := k.admin.BrokerMetadata(ctx)
	return metadata.Cluster, k.explain(err, "find the brokers", "Describe on the cluster")
}

// listTopics returns all topics that the user may describe.
func (k *cluster) listTopics(ctx context.Context) (kadm.TopicDetails, error) {
	details, err := k.admin.ListTopics(ctx)
	return details, k.explain(err, "list the topics", "Describe on them")
}

// lookUp returns the named topics. One that the user may not describe has an error of its own, where kadm fails them all.
func (k *cluster) lookUp(ctx context.Context, names []string) (kadm.TopicDetails, error) {
	details, err := k.admin.ListTopics(ctx, names...)
	if !kafkaclient.IsDenial(err) {
		return details, err
	}
	if len(names) == 1 {
		return kadm.TopicDetails{names[0]: {Topic: names[0], Err: err}}, nil
	}

	details = kadm.TopicDetails{}
	for half := range slices.Chunk(names, (len(names)+1)/2) {
		found, err := k.lookUp(ctx, half)
		if err != nil {
			return nil, err
		}
		maps.Copy(details, found)
	}
	return details, nil
}

func namesWithoutError(details kadm.TopicDetails) []string {
	return slices.DeleteFunc(details.Names(), func(name string) bool { return details[name].Err != nil })
}

// checkGetsRecords fails if the runtime writes to another cluster than the target.
//
// Differs from Kafka, which then creates topics in one cluster, fills those of another, and gives groups wrong offsets.
func (k *cluster) checkGetsRecords(ctx context.Context, c connect.Config) error {
	spec := kafkaclient.Spec{Role: producerRole, Destination: true, Properties: map[string]string{"client.id": c.String("name")}}
	destination, err := openSpec(ctx, k.alias, spec)
	if err != nil {
		return err
	}
	want, err := k.id(ctx)
	if err != nil {
		return err
	}
	got, err := destination.id(ctx)
	if err != nil || got == want {
		return err
	}
	return connect.InvalidSetting("target.cluster.bootstrap.servers", "the target has the cluster id %s, but the worker writes the records to %s; "+
		"run the connector on a worker of the target, or name the target in producer.override.bootstrap.servers", want, got)
}

// ensureInternal creates one of MirrorMaker's own topics, with the replicas of a setting.
func (k *cluster) ensureInternal(ctx context.Context, c connect.Config, topic, replicasSetting string) error {
	if isDryRun(ctx) {
		return nil
	}
	compacted := map[string]string{"cleanup.policy": "compact"}
	spec := topics.Spec{Name: topic, Partitions: 1, Replicas: c.Int(replicasSetting), Settings: compacted}
	return k.explainCreation(topics.Ensure(ctx, k.client, spec), topic, replicasSetting)
}

func (k *cluster) explainCreation(err error, topic, replicasSetting string) error {
	err = k.explain(err, "create topic "+topic, "Create and Write on the topic")
	switch {
	case errors.Is(err, kerr.InvalidReplicationFactor):
		return fmt.Errorf("%w; set %s to no more than the number of brokers", err, replicasSetting)
	case errors.Is(err, kerr.InvalidConfig):
		return fmt.Errorf("%w; %s", err, excludeAdvice)
	}
	return err
}
