// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/security/acl"
)

// Metadata serves Metadata (key 3), versions 0 to 13, and DescribeTopicPartitions (key 75), version
// 0.
//
//   - Brokers have the endpoints of the listener that received the request.
//   - Fenced brokers are omitted. The controller is this broker, which forwards requests to the
//     real one (KIP-590), or another broker if this one is fenced.
//   - A topic that does not exist is created if the client and the broker allow it.
//
// Versions:
//
//	0   empty topics mean all; replicas that are down are left out, with REPLICA_NOT_AVAILABLE
//	1   null topics mean all; rack, controller, internal flag
//	2   cluster id
//	4   allow_auto_topic_creation (KIP-204)
//	5   offline replicas (KIP-112)
//	7   leader epochs (KIP-320)
//	8   authorized operations (KIP-430), those of the cluster up to version 10
//	9   flexible
//	10  topic ids in responses, from 12 on also in requests (KIP-516)
//	13  top-level error (KIP-1102)
type Metadata struct {
	Images Images
	// Creator creates requested topics that do not exist; nil: none are created.
	Creator Creator
	NodeID  int32
	// DescribeLimit bounds the partitions of one DescribeTopicPartitions.
	DescribeLimit func() int
}

// Creator creates topics automatically.
type Creator interface {
	// Allowed tells whether auto.create.topics.enable is on.
	Allowed() bool
	// Create creates topics with the broker's default configs, and internal topics with their own.
	// It returns the errors of the topics that were not created.
	Create(ctx context.Context, names []string) map[string]error
}

// Routes returns the routes of these requests.
func (m *Metadata) Routes() []Route {
	metadata := On(kmsg.Metadata, 0, 13, m.metadata)
	metadata.isSmall = func(req kmsg.Request) bool { return m.namesFewPartitions(req.(*kmsg.MetadataRequest)) }
	return []Route{metadata, On(kmsg.DescribeTopicPartitions, 0, 0, m.describe)}
}

// fewPartitions is the most for which a response takes about as much memory as its connection.
const fewPartitions = 256

// namesFewPartitions spares most producers and consumers the wait behind the requests for all topics.
func (m *Metadata) namesFewPartitions(req *kmsg.MetadataRequest) bool {
	if req.Topics == nil || (req.Version == 0 && len(req.Topics) == 0) {
		return false
	}

	img, partitions := m.Images.Image(), 0
	for _, q := range req.Topics {
		t := img.TopicByID(q.TopicID)
		if t == nil && q.Topic != nil {
			t = img.Topic(*q.Topic)
		}
		if t != nil {
			partitions += t.Len()
		}
	}
	return partitions <= fewPartitions
}

func (m *Metadata) metadata(ctx context.Context, c *Call, req *kmsg.MetadataRequest) (kmsg.Response, error) {
	for _, t := range req.Topics {
		if c.Version < 12 && (t.Topic == nil || t.TopicID != [16]byte{}) {
			return invalidMetadata(req), nil
		}
	}

	byID := slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != [16]byte{} })
	if byID { // then Kafka ignores names
		for i := range req.Topics {
			req.Topics[i].Topic = nil
		}
		req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool { return t.TopicID == [16]byte{} })
	}

	all := req.Topics == nil || (c.Version == 0 && len(req.Topics) == 0)
	refused := m.refuseTopics(c, req)
	var missing map[string]error
	if req.AllowAutoTopicCreation || c.Version < 4 {
		missing = m.createMissing(ctx, c, req)
	}

	img := m.Images.Image()
	resp := kmsg.NewPtrMetadataResponse()
	resp.ClusterID = kmsg.StringPtr(img.ClusterID())
	resp.ControllerID = -1
	resp.AuthorizedOperations = c.ClusterOperations(req.IncludeClusterAuthorizedOperations)

	for b := range img.Brokers() {
		if e, ok := b.Endpoint(c.Listener()); ok && !b.Fenced {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{
				NodeID: b.ID, Host: e.Host, Port: int32(e.Port), Rack: RackOf(b),
			})
			resp.ControllerID = ControllerFor(resp.ControllerID, b.ID, m.NodeID)
		}
	}

	v := &metadataView{img: img, call: c, operations: req.IncludeTopicAuthorizedOperations, version: c.Version}
	if all {
		resp.Topics = make([]kmsg.MetadataResponseTopic, 0, img.TopicCount())
		for t := range img.Topics() {
			if c.rights.Quiet().May(acl.Topic, acl.Describe, t.Name) {
				resp.Topics = append(resp.Topics, v.topic(t))
			}
		}
		return resp, nil
	}

	seen := SeenSet[topicRequest]{}
	for _, q := range req.Topics {
		// A repeated topic is returned once, as in Kafka.
		if seen.Add(topicRequestOf(q)) {
			resp.Topics = append(resp.Topics, v.requestedTopic(q, missing))
		}
	}
	resp.Topics = append(resp.Topics, refused...)
	return resp, nil
}

// ControllerFor chooses the broker that a response names as the controller: chosen (-1: none yet)
// or next. All brokers forward requests to the controller; this one, self, is preferred. A starting
// broker is fenced, and therefore not in the response.
func ControllerFor(chosen, next, self int32) int32 {
	if chosen < 0 || next == self {
		return next
	}
	return chosen
}

// invalidMetadata returns the response to topic ids in a version that does not support them.
func invalidMetadata(req *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	for _, t := range req.Topics {
		rt := kmsg.NewMetadataResponseTopic()
		rt.Topic, rt.TopicID, rt.ErrorCode = t.Topic, t.TopicID, kerr.InvalidRequest.Code
		if rt.Topic == nil {
			rt.Topic = new(string)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

// refuseTopics removes the topics that the client may not describe from a request, and returns their
// part of the response. It looks up none by name, so that nothing tells whether they exist. Ids are no
// secret, but the names of their topics are.
func (m *Metadata) refuseTopics(c *Call, req *kmsg.MetadataRequest) (refused []kmsg.MetadataResponseTopic) {
	if c.rights == nil || len(req.Topics) == 0 {
		return nil
	}
	img := m.Images.Image()
	seen := SeenSet[topicRequest]{}
	req.Topics = slices.DeleteFunc(req.Topics, func(q kmsg.MetadataRequestTopic) bool {
		code := kerr.TopicAuthorizationFailed.Code
		if q.Topic != nil {
			if c.May(acl.Topic, acl.Describe, *q.Topic) {
				return false
			}
		} else if t := img.TopicByID(q.TopicID); t == nil {
			code = kerr.UnknownTopicID.Code // a topic may get the id meanwhile
		} else if c.May(acl.Topic, acl.Describe, t.Name) {
			return false
		}
		if seen.Add(topicRequestOf(q)) {
			r := kmsg.NewMetadataResponseTopic()
			r.Topic, r.TopicID, r.ErrorCode = q.Topic, q.TopicID, code
			refused = append(refused, r)
		}
		return true
	})
	return refused
}

// createMissing creates the requested topics that do not exist, and returns errors by topic.
//
// Differs from Kafka, which returns LEADER_NOT_AVAILABLE for a new topic: the response has the
// topic.
func (m *Metadata) createMissing(ctx context.Context, c *Call, req *kmsg.MetadataRequest) map[string]error {
	if m.Creator == nil || !m.Creator.Allowed() {
		return nil
	}
	var names []string
	var refused map[string]error
	seen := SeenSet[string]{}
	img := m.Images.Image()
	for _, t := range req.Topics {
		if t.Topic == nil || img.Topic(*t.Topic) != nil || !seen.Add(*t.Topic) {
			continue
		}
		switch name := *t.Topic; {
		case !c.rights.Quiet().May(acl.Cluster, acl.Create, acl.ClusterName) && !c.May(acl.Topic, acl.Create, name):
			if refused == nil {
				refused = map[string]error{}
			}
			refused[name] = kerr.TopicAuthorizationFailed
		case plan.CheckName(name) == nil:
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return refused
	}
	errs := m.Creator.Create(ctx, names)
	if errs == nil {
		return refused
	}
	maps.Copy(errs, refused)
	return errs
}

// topicRequest identifies a requested topic by name, or by id if it has no name.
type topicRequest struct {
	named bool
	name  string
	id    [16]byte
}

func topicRequestOf(q kmsg.MetadataRequestTopic) topicRequest {
	if q.Topic == nil {
		return topicRequest{id: q.TopicID}
	}
	return topicRequest{named: true, name: *q.Topic}
}

func RackOf(b *meta.Broker) *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}

// metadataView encodes metadata for the clients of one listener. It caches brokers, because many
// partitions have the same few replicas.
type metadataView struct {
	img        *meta.Image
	call       *Call
	operations bool // the client asked for the authorized operations on topics
	version    int16
	brokers    [64]brokerView // by the low bits of the broker's id
}

// brokerView is the state of a broker for the clients of a listener.
type brokerView struct {
	id          int32
	known       bool
	live        bool        // registered and not fenced
	hasListener bool        // has the listener
	dirs        []meta.UUID // its online log directories
}

// hasOnline is true for a directory that is not chosen yet.
func (b brokerView) hasOnline(dir meta.UUID) bool {
	return dir == meta.DirUnassigned || dir == meta.DirMigrating || slices.Contains(b.dirs, dir)
}

func (v *metadataView) broker(id int32) brokerView {
	s := &v.brokers[uint32(id)%uint32(len(v.brokers))]
	if !s.known || s.id != id {
		*s = brokerView{id: id, known: true}
		if b := v.img.Broker(id); b != nil {
			s.live, s.dirs = !b.Fenced, b.Dirs
			_, s.hasListener = b.Endpoint(v.call.Listener())
		}
	}
	return *s
}

// requestedTopic returns one requested topic. missing has the errors of topics that could not be
// created.
func (v *metadataView) requestedTopic(q kmsg.MetadataRequestTopic, missing map[string]error) kmsg.MetadataResponseTopic {
	if q.Topic == nil {
		if t := v.img.TopicByID(q.TopicID); t != nil {
			return v.topic(t)
		}
		r := kmsg.NewMetadataResponseTopic()
		r.TopicID, r.ErrorCode = q.TopicID, kerr.UnknownTopicID.Code
		return r
	}
	if t := v.img.Topic(*q.Topic); t != nil {
		return v.topic(t)
	}
	r := kmsg.NewMetadataResponseTopic()
	r.Topic = q.Topic
	r.IsInternal = internaltopic.Is(*q.Topic)
	r.ErrorCode = kerr.UnknownTopicOrPartition.Code
	err := missing[*q.Topic]
	if err == nil {
		err = plan.CheckName(*q.Topic)
	}
	// Differs from Kafka: a client learns why its topic cannot be created. As in Kafka, it asks again if
	// the topic was not created because of a quota; clients before Kafka 2.7 do not know that error.
	if kind := apierror.Kind(err); kind != nil && kind != kerr.TopicAlreadyExists && kind != kerr.ThrottlingQuotaExceeded {
		r.ErrorCode = kind.Code
	}
	if r.ErrorCode != kerr.TopicAuthorizationFailed.Code {
		r.AuthorizedOperations = v.call.topicOperations(v.operations, *q.Topic)
	}
	return r
}

// topic returns a topic with all its partitions.
func (v *metadataView) topic(t *meta.Topic) kmsg.MetadataResponseTopic {
	r := kmsg.NewMetadataResponseTopic()
	r.Topic = &t.Name
	r.TopicID = t.ID
	r.IsInternal = internaltopic.Is(t.Name)
	r.AuthorizedOperations = v.call.topicOperations(v.operations, t.Name)
	r.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, t.Len())
	for i, p := range t.Partitions() {
		code, leader := v.leader(p)
		r.Partitions = append(r.Partitions, kmsg.MetadataResponseTopicPartition{
			ErrorCode: code, Partition: i, Leader: leader, LeaderEpoch: p.LeaderEpoch,
			Replicas: p.Replicas, ISR: p.ISR, OfflineReplicas: v.offline(p),
		})
		if v.version == 0 {
			v.leaveOutUnreachable(&r.Partitions[len(r.Partitions)-1])
		}
	}
	return r
}

// leaveOutUnreachable removes the replicas that are not among the brokers of the response. Clients of version 0 look each
// replica up there.
func (v *metadataView) leaveOutUnreachable(p *kmsg.MetadataResponseTopicPartition) {
	isUnreachable := func(id int32) bool {
		b := v.broker(id)
		return !b.live || !b.hasListener
	}
	if p.ErrorCode == 0 && slices.ContainsFunc(p.Replicas, isUnreachable) {
		p.ErrorCode = kerr.ReplicaNotAvailable.Code
	}

	// The lists belong to the image, so they are copied.
	p.Replicas = slices.DeleteFunc(slices.Clone(p.Replicas), isUnreachable)
	p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), isUnreachable)
}

// leader returns the partition's error code and leader for clients of the listener.
func (v *metadataView) leader(p *meta.Partition) (int16, int32) {
	s := v.broker(p.Leader)
	if !s.live {
		return kerr.LeaderNotAvailable.Code, meta.NoLeader
	}
	if !s.hasListener {
		if v.version >= 6 {
			return kerr.ListenerNotFound.Code, meta.NoLeader
		}
		return kerr.LeaderNotAvailable.Code, meta.NoLeader
	}
	return 0, p.Leader
}

// offline returns the offline replicas of a partition.
func (v *metadataView) offline(p *meta.Partition) []int32 {
	var ids []int32
	for i, id := range p.Replicas {
		if b := v.broker(id); !b.live || (i < len(p.Dirs) && !b.hasOnline(p.Dirs[i])) {
			ids = append(ids, id)
		}
	}
	return ids
}

// describe returns topics in the order of their names (KIP-966), up to the limit of partitions. The
// next cursor is at the first partition that did not fit.
func (m *Metadata) describe(_ context.Context, c *Call, req *kmsg.DescribeTopicPartitionsRequest) (kmsg.Response, error) {
	img := m.Images.Image()
	v := &metadataView{img: img, call: c, operations: true, version: 13}
	names, all := m.topicsToDescribe(img, req)
	if cur := req.Cursor; cur != nil && (cur.Partition < 0 || (!all && !slices.Contains(names, cur.Topic))) {
		return invalidDescription(req), nil
	}

	var refused []kmsg.DescribeTopicPartitionsResponseTopic
	rights := c.rights
	if all {
		rights = rights.Quiet()
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		if rights.May(acl.Topic, acl.Describe, name) {
			return false
		}
		if !all {
			r := kmsg.NewDescribeTopicPartitionsResponseTopic()
			r.Topic, r.ErrorCode = &name, kerr.TopicAuthorizationFailed.Code
			refused = append(refused, r)
		}
		return true
	})

	limit := m.DescribeLimit()
	if l := int(req.ResponsePartitionLimit); l < limit {
		limit = l
	}
	limit = max(limit, 1)

	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	for _, name := range names {
		first := int32(0)
		if cur := req.Cursor; cur != nil && cur.Topic == name {
			first = cur.Partition
		}

		t := img.Topic(name)
		if t == nil {
			if !all {
				resp.Topics = append(resp.Topics, v.unknownTopic(name))
			}
			continue
		}
		if limit == 0 {
			resp.NextCursor = cursorAt(name, first)
			break
		}

		r, next := v.describeTopic(t, first, limit)
		resp.Topics = append(resp.Topics, r)
		limit -= len(r.Partitions)
		if next >= 0 {
			resp.NextCursor = cursorAt(name, next)
			break
		}
	}

	resp.Topics = append(resp.Topics, refused...)
	return resp, nil
}

// invalidDescription returns the response to an invalid cursor.
func invalidDescription(req *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	for _, t := range req.Topics {
		rt := kmsg.NewDescribeTopicPartitionsResponseTopic()
		rt.Topic, rt.ErrorCode = kmsg.StringPtr(t.Topic), kerr.InvalidRequest.Code
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

// topicsToDescribe returns the names of the topics to describe from the cursor on, in order; all
// tells that the request names no topics.
func (m *Metadata) topicsToDescribe(img *meta.Image, req *kmsg.DescribeTopicPartitionsRequest) (names []string, all bool) {
	all = len(req.Topics) == 0
	if all {
		for t := range img.Topics() {
			names = append(names, t.Name)
		}
	}
	for _, t := range req.Topics {
		names = append(names, t.Topic)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if cur := req.Cursor; cur != nil {
		i, _ := slices.BinarySearch(names, cur.Topic)
		names = names[i:]
	}
	return names, all
}

// unknownTopic returns the description of a topic that does not exist.
func (v *metadataView) unknownTopic(name string) kmsg.DescribeTopicPartitionsResponseTopic {
	r := kmsg.NewDescribeTopicPartitionsResponseTopic()
	r.Topic = &name
	r.ErrorCode = kerr.UnknownTopicOrPartition.Code
	r.AuthorizedOperations = v.call.topicOperations(true, name)
	if err := plan.CheckName(name); err != nil {
		r.ErrorCode = apierror.Code(err)
	}
	return r
}

// cursorAt returns a cursor at a partition.
func cursorAt(topic string, partition int32) *kmsg.DescribeTopicPartitionsResponseNextCursor {
	n := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
	n.Topic, n.Partition = strings.Clone(topic), partition
	return &n
}

// describeTopic returns up to limit partitions of t, beginning with first, and the index of the
// partition after them, or -1.
func (v *metadataView) describeTopic(t *meta.Topic, first int32, limit int) (kmsg.DescribeTopicPartitionsResponseTopic, int32) {
	r := kmsg.NewDescribeTopicPartitionsResponseTopic()
	r.Topic = &t.Name
	r.TopicID = t.ID
	r.IsInternal = internaltopic.Is(t.Name)
	r.AuthorizedOperations = v.call.topicOperations(true, t.Name)
	for i := first; int(i) < t.Len(); i++ {
		if len(r.Partitions) == limit {
			return r, i
		}
		p := t.Partition(i)
		_, leader := v.leader(p) // As in Kafka, a partition without a leader has no error here.
		described := kmsg.DescribeTopicPartitionsResponseTopicPartition{
			Partition: i, LeaderID: leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR,
			EligibleLeaderReplicas: emptyIfNil(p.ELR), LastKnownELR: emptyIfNil(p.LastELR), OfflineReplicas: v.offline(p),
		}
		if p.HasUnflushedLoss() {
			extension.SetCandidates(&described, slices.Concat(p.Marked, p.Candidates))
		}
		r.Partitions = append(r.Partitions, described)
	}
	return r, -1
}

// emptyIfNil returns an empty list for nil: Kafka's admin client does not accept null here, though
// the protocol allows it.
func emptyIfNil(ids []int32) []int32 {
	if ids == nil {
		return []int32{}
	}
	return ids
}
