// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/node"
	"gregor/internal/client"
	"gregor/internal/client/topics"
	"gregor/internal/protocol/internaltopic"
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
func (cl *helperClient) ensureTopic(ctx context.Context, topic string) error {
	_, missing := cl.describeTopic(ctx, topic)
	if _, isMissing := errors.AsType[missingTopic](missing); !isMissing {
		return missing
	}
	if !cl.seeds[0].services.Settings().Broker().Creation.Auto {
		return finalError{fmt.Errorf("%w, and auto.create.topics.enable is false", missing)}
	}

	if _, err := topics.Describe(ctx, cl.Client, topic, true); err != nil && !kerr.IsRetriable(err) {
		return finalUnlessRetriable(err)
	}
	return missing
}

// topicView is what a node knows of a topic.
type topicView struct {
	id              [16]byte
	partitions      int
	batchBytes      int
	ownPolicy       string // It is "" if the topic has the broker's cleanup.policy.
	isOnlyCompacted bool
}

// viewOf reads a node's memory, which costs far less than a request. It returns false if the node knows no such topic.
func viewOf(n *node.Services, topic string) (topicView, bool) {
	image := n.Image()
	t := image.Topic(topic)
	if t == nil {
		return topicView{}, false
	}
	own := image.Settings(meta.TopicResource, topic)
	setting := func(name string) string {
		value, isOwn := own.Get(name)
		if !isOwn {
			value, _ = n.Settings().Broker().TopicDefault(name)
		}
		return strings.TrimSpace(value)
	}

	view := topicView{id: t.ID, partitions: t.Len()}
	view.batchBytes, _ = strconv.Atoi(setting("max.message.bytes")) // It was checked when it was set.
	view.ownPolicy, _ = own.Get(cleanupPolicy)
	policy := setting(cleanupPolicy)
	view.isOnlyCompacted = strings.Contains(policy, "compact") && !strings.Contains(policy, "delete")
	return view, true
}

// viewTopic returns an observation unless all reachable nodes know the topic alike.
func (c *Cluster) viewTopic(topic string) (first topicView, _ error) {
	seeds := c.seeds()
	if len(seeds) == 0 {
		return first, saw("no node responds")
	}
	for i, s := range seeds {
		view, isKnown := viewOf(s.services, topic)
		if i == 0 {
			first = view
		}
		if !isKnown || view.id != first.id || view.partitions != first.partitions || view.ownPolicy != first.ownPolicy {
			return first, saw("node %d does not know its latest state", s.id)
		}
	}
	return first, nil
}

// DeleteTopic returns when no reachable node knows the topic. A running client may have the broker create another of that name.
func (c *Cluster) DeleteTopic(ctx context.Context, topic string) error {
	if internaltopic.Is(topic) {
		return Invalidf("the brokers need the internal topic %s", topic)
	}

	var id *kadm.TopicID
	isDeleted := false
	return c.until(ctx, "the deletion of topic "+topic, func(ctx context.Context, cl *helperClient) error {
		if id == nil {
			t, err := cl.requireTopic(ctx, topic)
			if err != nil {
				return err
			}
			id = (*kadm.TopicID)(&t.TopicID)
		}
		if !isDeleted {
			if err := cl.deleteTopic(ctx, *id); err != nil {
				return finalUnlessRetriable(refused("delete topic "+topic, err))
			}
			isDeleted = true
		}

		for _, s := range cl.seeds {
			if view, _ := viewOf(s.services, topic); view.id == *id {
				return saw("node %d still knows it", s.id)
			}
		}
		return nil
	})
}

// deleteTopic names the topic by its id, so that a repeated request cannot delete a new topic.
func (cl *helperClient) deleteTopic(ctx context.Context, id kadm.TopicID) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if t.ErrorCode != 0 && t.ErrorCode != kerr.UnknownTopicID.Code {
			return client.CodeError(t.ErrorCode, t.ErrorMessage)
		}
	}
	return nil
}
