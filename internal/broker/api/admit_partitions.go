// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/memory"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/internaltopic"
)

const (
	// partitionBytes is what every node keeps for a partition of the cluster, and replicaBytes what a broker keeps for its replica.
	partitionBytes = 1 << 10
	replicaBytes   = 8 << 10
	// maxNewPartitions is the most that the controller creates for one request. It has its own error for more.
	maxNewPartitions = 10_000
)

// PartitionAdmission is a Controller that refuses new partitions for which a broker has no memory. It expects each to get an even
// part of their replicas. Internal topics are never refused.
type PartitionAdmission struct {
	Next   Controller
	Images Images
	Admit  Admit
	// Peers returns the headroom of the other brokers, as far as they are known. It may be nil.
	Peers func() []plan.Headroom
	// Defaults returns num.partitions and default.replication.factor.
	Defaults func() (partitions int32, replicas int16)

	// pending is the memory of the requests that were admitted and have not returned.
	pending atomic.Int64
}

// growth is a number of new partitions and of their replicas.
type growth struct{ partitions, replicas int64 }

func (g *growth) add(partitions, factor int) {
	g.partitions += int64(partitions)
	g.replicas += int64(partitions) * int64(factor)
}

// Do implements Controller.
func (p *PartitionAdmission) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		return p.create(ctx, req)
	case *kmsg.CreatePartitionsRequest:
		return p.grow(ctx, req)
	}
	return p.Next.Do(ctx, req)
}

// admit returns the refusal of the growth, if any. The caller calls done when its request has returned.
func (p *PartitionAdmission) admit(img *meta.Image, g growth) (done func(), refusal error) {
	if g.partitions == 0 || g.partitions > maxNewPartitions {
		return func() {}, nil
	}

	brokers := int64(0)
	for b := range img.Brokers() {
		if !b.Fenced {
			brokers++
		}
	}
	here := min(g.partitions, (g.replicas+brokers)/max(brokers, 1))
	bytes := g.partitions*partitionBytes + here*replicaBytes
	pending := p.pending.Add(bytes)
	refusal = p.Admit.Refusal(kerr.PolicyViolation, memory.Partitions, pending)
	if refusal == nil && p.Peers != nil {
		refusal = peerRefusal(p.Peers(), img.PartitionCount(), bytes/g.partitions, pending)
	}
	return func() { p.pending.Add(-bytes) }, refusal
}

// peerRefusal returns an error if a broker has no room for so many bytes. Of the cluster's partitions, those that are newer than
// its report are taken to need as much each as the requested ones.
func peerRefusal(peers []plan.Headroom, partitions int, each, bytes int64) error {
	for _, r := range peers {
		if unseen := int64(max(partitions-r.Partitions, 0)); unseen*each+bytes > r.Bytes {
			return apierror.New(kerr.PolicyViolation, "broker %d has no memory for more partitions within its limit of %s",
				r.Broker, bytesize.Text(r.Limit))
		}
	}
	return nil
}

// shapeOf returns the partitions that a topic of a request would add, and their replication factor.
func (p *PartitionAdmission) shapeOf(img *meta.Image, t *kmsg.CreateTopicsRequestTopic) (partitions, factor int) {
	if img.Topic(t.Topic) != nil || internaltopic.Is(t.Topic) {
		return 0, 0
	}
	if len(t.ReplicaAssignment) > 0 {
		return len(t.ReplicaAssignment), len(t.ReplicaAssignment[0].Replicas)
	}

	count, replicas := p.Defaults()
	if t.NumPartitions != -1 {
		count = t.NumPartitions
	}
	if t.ReplicationFactor != -1 {
		replicas = t.ReplicationFactor
	}
	return max(int(count), 0), max(int(replicas), 0)
}

func (p *PartitionAdmission) create(ctx context.Context, req *kmsg.CreateTopicsRequest) (kmsg.Response, error) {
	img := p.Images.Image()
	var g growth
	for i := range req.Topics {
		g.add(p.shapeOf(img, &req.Topics[i]))
	}
	done, refusal := p.admit(img, g)
	defer done()
	if refusal == nil {
		return p.Next.Do(ctx, req)
	}

	// The controller answers for the topics that add nothing, such as those that exist.
	var refused []kmsg.CreateTopicsResponseTopic
	rest := *req
	rest.Topics = slices.DeleteFunc(slices.Clone(req.Topics), func(t kmsg.CreateTopicsRequestTopic) bool {
		partitions, _ := p.shapeOf(img, &t)
		if partitions > 0 {
			r := kmsg.NewCreateTopicsResponseTopic()
			r.Topic, r.Configs = t.Topic, []kmsg.CreateTopicsResponseTopicConfig{}
			r.ErrorCode, r.ErrorMessage = apierror.Answer(refusal)
			refused = append(refused, r)
		}
		return partitions > 0
	})
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	if len(rest.Topics) > 0 {
		var err error
		if resp, err = Ask[*kmsg.CreateTopicsResponse](ctx, p.Next, &rest); err != nil {
			return nil, err
		}
	}
	resp.Topics = append(resp.Topics, refused...)
	return resp, nil
}

// addedTo is shapeOf for more partitions of a topic.
func addedTo(img *meta.Image, t *kmsg.CreatePartitionsRequestTopic) (partitions, factor int) {
	topic := img.Topic(t.Topic)
	if topic == nil || topic.Len() == 0 || internaltopic.Is(t.Topic) {
		return 0, 0
	}
	return max(int(t.Count)-topic.Len(), 0), len(topic.Partition(0).Replicas)
}

func (p *PartitionAdmission) grow(ctx context.Context, req *kmsg.CreatePartitionsRequest) (kmsg.Response, error) {
	img := p.Images.Image()
	var g growth
	for i := range req.Topics {
		// The controller refuses a topic that adds too many alone, so it must not hide the others.
		if partitions, factor := addedTo(img, &req.Topics[i]); partitions <= maxNewPartitions {
			g.add(partitions, factor)
		}
	}
	g.partitions = min(g.partitions, maxNewPartitions)
	done, refusal := p.admit(img, g)
	defer done()
	if refusal == nil {
		return p.Next.Do(ctx, req)
	}

	var refused []kmsg.CreatePartitionsResponseTopic
	rest := *req
	rest.Topics = slices.DeleteFunc(slices.Clone(req.Topics), func(t kmsg.CreatePartitionsRequestTopic) bool {
		partitions, _ := addedTo(img, &t)
		if partitions > 0 {
			r := kmsg.NewCreatePartitionsResponseTopic()
			r.Topic = t.Topic
			r.ErrorCode, r.ErrorMessage = apierror.Answer(refusal)
			refused = append(refused, r)
		}
		return partitions > 0
	})
	resp := req.ResponseKind().(*kmsg.CreatePartitionsResponse)
	if len(rest.Topics) > 0 {
		var err error
		if resp, err = Ask[*kmsg.CreatePartitionsResponse](ctx, p.Next, &rest); err != nil {
			return nil, err
		}
	}
	resp.Topics = append(resp.Topics, refused...)
	return resp, nil
}
