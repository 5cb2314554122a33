// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/topics"
)

// Topic describes a topic to create.
type Topic struct {
	Name       string
	Partitions int32
	Replicas   int16
	Settings   map[string]string
}

// ReplicatedTopic returns a topic with up to three replicas, of which all but one must be in sync unless the settings differ.
func (c *Cluster) ReplicatedTopic(name string, partitions int32, settings map[string]string) Topic {
	t := Topic{Name: name, Partitions: partitions, Replicas: int16(c.replicas()), Settings: map[string]string{}}
	if c.cfg.Members > 0 {
		t.Settings["min.insync.replicas"] = fmt.Sprint(max(1, c.replicas()-1))
	}
	maps.Copy(t.Settings, settings)
	return t
}

// CreateTopic returns when the controller has created the topic. Other nodes may not know it yet.
func (c *Cluster) CreateTopic(ctx context.Context, t Topic) error {
	settings := map[string]*string{}
	for name, value := range t.Settings {
		settings[name] = &value
	}

	mayExist := false // An attempt without a response may have created the topic.
	return c.until(ctx, "the creation of topic "+t.Name, func(_ context.Context, cl *helperClient) error {
		// Thousands of partitions can take longer than an attempt may, so the request has the time of the whole call.
		resp, err := cl.admin.CreateTopic(ctx, t.Partitions, t.Replicas, settings, t.Name)
		switch {
		case err == nil, mayExist && errors.Is(err, kerr.TopicAlreadyExists):
			return nil
		case resp.Err != nil && !errors.Is(err, kerr.RequestTimedOut):
			return finalError{fmt.Errorf("create topic %s: %w", t.Name, withCode(resp.Err, resp.ErrMessage))}
		}
		mayExist = true
		return err
	})
}

// withCode puts the broker's own words after the name of an error code.
func withCode(err error, message string) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok && message != "" {
		return client.WithMessage(err, new(code.Message+": "+message))
	}
	return err
}

// AwaitTopic waits until every reachable node knows a reachable leader for each partition of the topic.
func (c *Cluster) AwaitTopic(ctx context.Context, topic string) error {
	return c.until(ctx, "the leaders of topic "+topic, func(ctx context.Context, cl *helperClient) error {
		return c.checkTopics(ctx, cl, topic)
	})
}

func (c *Cluster) checkTopics(ctx context.Context, cl *helperClient, names ...string) error {
	return cl.checkEachNode(ctx, func(m *kmsg.MetadataResponse) string {
		for _, name := range names {
			t := findTopic(m, name)
			if t == nil {
				return fmt.Sprintf("there is no topic %q", name)
			}
			for _, p := range t.Partitions {
				if !c.is(p.Leader, (*Node).Reachable) {
					return describePartition(name, p)
				}
			}
		}
		return ""
	})
}

// checkEachNode asks each of the client's seeds for all of its metadata. lacks returns what is missing there, or "".
func (cl *helperClient) checkEachNode(ctx context.Context, lacks func(*kmsg.MetadataResponse) string) error {
	for i, seed := range cl.SeedBrokers() {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
		if err != nil {
			return err
		}
		if why := lacks(m); why != "" {
			return saw("node %d says: %s", cl.seeds[i].id, why)
		}
	}
	return nil
}

// is tells whether there is a node with the id, and it is in a state.
func (c *Cluster) is(id int32, state func(*Node) bool) bool {
	n, err := c.Node(id)
	return err == nil && state(n)
}

func findTopic(m *kmsg.MetadataResponse, name string) *kmsg.MetadataResponseTopic {
	i := slices.IndexFunc(m.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic != nil && *t.Topic == name })
	if i < 0 || len(m.Topics[i].Partitions) == 0 {
		return nil
	}
	return &m.Topics[i]
}

func findPartition(m *kmsg.MetadataResponse, topic string, index int32) *kmsg.MetadataResponseTopicPartition {
	if t := findTopic(m, topic); t != nil {
		for _, p := range t.Partitions {
			if p.Partition == index {
				return &p
			}
		}
	}
	return nil
}

func describePartition(topic string, p kmsg.MetadataResponseTopicPartition) string {
	return fmt.Sprintf("%s-%d has leader %d, replicas %v, in sync %v", topic, p.Partition, p.Leader, p.Replicas, p.ISR)
}

// missingTopic is the observation that a topic does not exist.
type missingTopic struct{ error }

func (m missingTopic) Unwrap() error { return m.error }

// describeTopic returns the metadata of a topic, or a missingTopic. It asks every node before it calls a topic missing,
// because one node may not have heard of a topic that another has just created.
func (cl *helperClient) describeTopic(ctx context.Context, topic string) (*kmsg.MetadataResponseTopic, error) {
	if err := client.CheckTopicName(topic); err != nil {
		return nil, finalError{Invalidf("%v", err)}
	}

	var others []string
	for _, seed := range cl.SeedBrokers() {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
		if err != nil {
			return nil, err
		}
		if t := findTopic(m, topic); t != nil {
			return t, nil
		}
		others = nil
		for _, t := range m.Topics {
			if t.Topic != nil && !t.IsInternal {
				others = append(others, *t.Topic)
			}
		}
	}
	return nil, missingTopic{saw("there is no topic %q; %s", topic, listed("topics", others))}
}

// requireTopic is describeTopic for a helper that does not wait for the topic.
func (cl *helperClient) requireTopic(ctx context.Context, topic string) (*kmsg.MetadataResponseTopic, error) {
	t, err := cl.describeTopic(ctx, topic)
	if _, isMissing := errors.AsType[missingTopic](err); isMissing {
		return nil, finalError{err}
	}
	return t, err
}

// ensureTopic is describeTopic that has the broker create a missing topic, as a producer would.
func (c *Cluster) ensureTopic(ctx context.Context, cl *helperClient, topic string) (*kmsg.MetadataResponseTopic, error) {
	t, missing := cl.describeTopic(ctx, topic)
	if _, isMissing := errors.AsType[missingTopic](missing); !isMissing {
		return t, missing
	}
	if runner := cl.seeds[0].Runner(); runner != nil && !runner.Services().Settings().Broker().Creation.Auto {
		return nil, finalError{fmt.Errorf("%w, and auto.create.topics.enable is false", missing)}
	}

	if _, err := topics.Describe(ctx, cl.Client, topic, true); err != nil && !kerr.IsRetriable(err) {
		return nil, finalUnlessRetriable(err)
	}
	return nil, missing
}
