// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/security/acl"
)

// Cluster serves the requests about the cluster as a whole: DescribeCluster (key 60),
// DescribeQuorum (55), UpdateFeatures (57), UnregisterBroker (64) and UnregisterController (94,
// KIP-1312). DescribeCluster has endpoint types from version 1, and fenced brokers from version 2.
// DescribeQuorum has times from version 1, and nodes and directory ids from version 2.
// UpdateFeatures has upgrade types from version 1, and version 2 omits the results of single
// features.
type Cluster struct {
	Images     api.Images
	Controller api.Controller
	Quorum     Quorum
	NodeID     int32
}

// Quorum returns the state of the controller quorum.
type Quorum interface {
	Status(ctx context.Context, req *kmsg.DescribeQuorumRequest) (QuorumStatus, error)
}

// QuorumStatus is the state of the metadata log's replicas, as the quorum's leader knows it.
type QuorumStatus struct {
	Leader        int32 // -1 if there is no leader
	LeaderEpoch   int32
	HighWatermark int64
	SnapshotEnd   int64 // 0 if there is no snapshot, and -1 if that is unknown
	Voters        []QuorumReplica
	Observers     []QuorumReplica
	Nodes         []QuorumNode
}

// QuorumNode has the endpoints of a controller.
type QuorumNode struct {
	Node      int32
	Endpoints []meta.Endpoint
}

// QuorumReplica is a replica of the metadata log. Its times are in milliseconds since 1970, or -1
// if they are unknown.
type QuorumReplica struct {
	Node         int32
	Directory    [16]byte
	LogEnd       int64
	LastFetch    int64
	LastCaughtUp int64
}

// Routes returns the routes of the requests that this family serves.
func (f *Cluster) Routes() []api.Route {
	return []api.Route{
		api.On(kmsg.DescribeCluster, 0, 2, f.describe),
		api.On(kmsg.DescribeQuorum, 0, 2, f.quorum),
		api.On(kmsg.UnregisterBroker, 0, 0, f.unregister),
		api.On(kmsg.UpdateFeatures, 0, 2, f.features),
		api.On(kmsg.UnregisterController, 0, 0, f.unregisterController),
	}
}

// Endpoint types of DescribeCluster (KIP-919).
const (
	brokerEndpoints     = 1
	controllerEndpoints = 2
)

func (f *Cluster) describe(_ context.Context, c *api.Call, req *kmsg.DescribeClusterRequest) (kmsg.Response, error) {
	img := f.Images.Image()
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.ClusterID, resp.ControllerID = img.ClusterID(), f.NodeID
	resp.ClusterAuthorizedOperations = c.ClusterOperations(req.IncludeClusterAuthorizedOperations)
	asked := req.EndpointType
	if c.Version < 1 {
		asked = brokerEndpoints
	}
	resp.EndpointType = asked
	switch asked {
	case brokerEndpoints:
	case controllerEndpoints:
		if !c.MayOnCluster(acl.Alter) {
			return nil, apierror.New(kerr.ClusterAuthorizationFailed, "This needs the operation Alter on the cluster.")
		}
		return f.controllers(img, c, resp)
	default:
		return nil, apierror.New(kerr.UnsupportedEndpointType, "Unsupported endpoint type %d", asked)
	}
	resp.ControllerID = -1
	for b := range img.Brokers() {
		e, ok := b.Endpoint(c.Listener())
		if ok && !b.Fenced {
			resp.ControllerID = api.ControllerFor(resp.ControllerID, b.ID, f.NodeID)
		}
		if !ok || (b.Fenced && !req.IncludeFencedBrokers) {
			continue
		}
		resp.Brokers = append(resp.Brokers, kmsg.DescribeClusterResponseBroker{
			NodeID: b.ID, Host: e.Host, Port: int32(e.Port), Rack: api.RackOf(b), IsFenced: b.Fenced,
		})
	}
	return resp, nil
}

// controllers fills the response with the controllers instead of the brokers.
//
// Differs from Kafka, which requires controller.listener.names. If the controllers have no listener
// of their own, a broker's listener also returns the controllers, so that tools may use either
// address.
func (f *Cluster) controllers(img *meta.Image, c *api.Call, resp *kmsg.DescribeClusterResponse) (kmsg.Response, error) {
	for n := range img.Controllers() {
		if e, ok := n.Endpoint(c.Listener()); ok {
			resp.Brokers = append(resp.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: n.ID, Host: e.Host, Port: int32(e.Port)})
		}
	}
	if len(resp.Brokers) == 0 && c.ListenerKinds == api.ControllerListener {
		// A controller can answer before it has received the metadata. Java's admin client gives up after MISMATCHED_ENDPOINT_TYPE.
		//
		// Differs from Kafka, which returns an empty list. A tool would then report that the cluster has no controllers.
		return nil, apierror.New(kerr.NotController, "This controller does not know the cluster's controllers yet. Try again.")
	}
	if len(resp.Brokers) == 0 {
		return nil, apierror.New(kerr.MismatchedEndpointType, "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER")
	}
	return resp, nil
}

func (f *Cluster) quorum(ctx context.Context, _ *api.Call, req *kmsg.DescribeQuorumRequest) (kmsg.Response, error) {
	if len(req.Topics) != 1 || req.Topics[0].Topic != internaltopic.Metadata ||
		len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].Partition != 0 {
		return unknownQuorums(req), nil
	}
	s, err := f.Quorum.Status(ctx, req)
	if err != nil {
		return nil, err
	}
	p := kmsg.NewDescribeQuorumResponseTopicPartition()
	p.LeaderID, p.LeaderEpoch, p.HighWatermark = s.Leader, s.LeaderEpoch, s.HighWatermark
	p.CurrentVoters, p.Observers = quorumReplicas(s.Voters), quorumReplicas(s.Observers)
	if extension.Has(&req.UnknownTags, extension.TagSnapshot) {
		p.UnknownTags.Set(extension.TagSnapshot, binary.AppendVarint(nil, s.SnapshotEnd))
	}
	t := kmsg.NewDescribeQuorumResponseTopic()
	t.Topic = internaltopic.Metadata
	t.Partitions = append(t.Partitions, p)
	resp := kmsg.NewPtrDescribeQuorumResponse()
	resp.ErrorMessage, t.Partitions[0].ErrorMessage = new(string), new(string)
	resp.Topics = append(resp.Topics, t)
	for _, n := range s.Nodes {
		resp.Nodes = append(resp.Nodes, quorumNode(n))
	}
	return resp, nil
}

// unknownQuorums returns the response to a request that names any partition other than the metadata
// log.
func unknownQuorums(req *kmsg.DescribeQuorumRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeQuorumResponse()
	resp.ErrorMessage = new(string)
	for _, t := range req.Topics {
		rt := kmsg.NewDescribeQuorumResponseTopic()
		rt.Topic = t.Topic
		for _, p := range t.Partitions {
			rp := kmsg.NewDescribeQuorumResponseTopicPartition()
			rp.Partition = p.Partition
			rp.ErrorCode, rp.ErrorMessage = kerr.UnknownTopicOrPartition.Code, &kerr.UnknownTopicOrPartition.Description
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func quorumReplicas(rs []QuorumReplica) []kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
	out := make([]kmsg.DescribeQuorumResponseTopicPartitionReplicaState, 0, len(rs))
	for _, r := range rs {
		s := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
		s.ReplicaID, s.ReplicaDirectoryID, s.LogEndOffset = r.Node, r.Directory, r.LogEnd
		s.LastFetchTimestamp, s.LastCaughtUpTimestamp = r.LastFetch, r.LastCaughtUp
		out = append(out, s)
	}
	return out
}

func quorumNode(c QuorumNode) kmsg.DescribeQuorumResponseNode {
	n := kmsg.NewDescribeQuorumResponseNode()
	n.NodeID = c.Node
	for _, e := range c.Endpoints {
		l := kmsg.NewDescribeQuorumResponseNodeListener()
		l.Name, l.Host, l.Port = e.Listener, e.Host, e.Port
		n.Listeners = append(n.Listeners, l)
	}
	return n
}

func (f *Cluster) unregister(ctx context.Context, _ *api.Call, req *kmsg.UnregisterBrokerRequest) (kmsg.Response, error) {
	return f.Controller.Do(ctx, req)
}

func (f *Cluster) unregisterController(ctx context.Context, _ *api.Call, req *kmsg.UnregisterControllerRequest) (kmsg.Response, error) {
	return f.Controller.Do(ctx, req)
}

func (f *Cluster) features(ctx context.Context, _ *api.Call, req *kmsg.UpdateFeaturesRequest) (kmsg.Response, error) {
	ctx, cancel := within(ctx, req.TimeoutMillis)
	defer cancel()
	return f.Controller.Do(ctx, req)
}
