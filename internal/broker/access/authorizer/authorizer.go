// SPDX-License-Identifier: Apache-2.0

// Package authorizer applies access control to requests of Kafka's protocol.
//
// Check stands before and behind the handler of a request, which needs no knowledge of rights: it
// removes from the request what the client may not do, and when the handler has responded, adds
// the refused parts to the response and removes what the client may not see. Where Kafka's brokers
// forward a request, the active controller calls Check, with the rights of the client.
//
// Produce, Fetch, Metadata and DescribeTopicPartitions are checked by their handlers (package api).
//
// Source: KafkaApis, ControllerApis, ConfigHelper, getErrorResponse of the requests.
package authorizer

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
	"gregor/internal/security/acl"
)

// clusterOperations are the operations on the cluster that a request needs as a whole. For requests
// with rights to other things, the functions below decide.
var clusterOperations = map[kmsg.Key]acl.Operation{
	kmsg.DescribeACLs: acl.Describe, kmsg.CreateACLs: acl.Alter, kmsg.DeleteACLs: acl.Alter,
	kmsg.AlterReplicaLogDirs: acl.Alter, kmsg.DescribeLogDirs: acl.Describe,
	kmsg.ElectLeaders: acl.Alter, kmsg.AlterPartitionAssignments: acl.Alter, kmsg.ListPartitionReassignments: acl.Describe,
	kmsg.DescribeClientQuotas: acl.DescribeConfigs, kmsg.AlterClientQuotas: acl.AlterConfigs,
	kmsg.DescribeUserSCRAMCredentials: acl.Describe, kmsg.AlterUserSCRAMCredentials: acl.Alter,
	kmsg.DescribeQuorum: acl.Describe, kmsg.UpdateFeatures: acl.Alter,
	kmsg.UnregisterBroker: acl.Alter, kmsg.UnregisterController: acl.Alter,
	kmsg.AddRaftVoter: acl.Alter, kmsg.RemoveRaftVoter: acl.Alter, kmsg.UpdateRaftVoter: acl.ClusterAction,
	kmsg.ListConfigResources: acl.DescribeConfigs,
	kmsg.AlterPartition:      acl.ClusterAction, kmsg.Envelope: acl.ClusterAction,
	kmsg.BrokerRegistration: acl.ClusterAction, kmsg.BrokerHeartbeat: acl.ClusterAction, kmsg.ControllerRegistration: acl.ClusterAction,
	kmsg.AllocateProducerIDs: acl.ClusterAction, kmsg.AssignReplicasToDirs: acl.ClusterAction,
}

// ClusterOperation returns the operation on the cluster that a request needs as a whole; false if
// it needs none, or other rights too.
func ClusterOperation(key kmsg.Key) (acl.Operation, bool) {
	op, ok := clusterOperations[key]
	return op, ok
}

// OnController tells whether the active controller decides the request, and therefore checks it.
func OnController(key kmsg.Key) bool {
	switch key {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterClientQuotas, kmsg.AlterUserSCRAMCredentials,
		kmsg.ElectLeaders, kmsg.AlterPartitionAssignments, kmsg.ListPartitionReassignments,
		kmsg.UpdateFeatures, kmsg.UnregisterBroker, kmsg.UnregisterController:
		return true
	}
	return false
}

// Check removes from a request what its client may not do. If nothing is left to serve, it returns
// the response. Otherwise finish, unless it is nil, completes the response of the handler.
func Check(rights *acl.Rights, img *meta.Image, req kmsg.Request) (refused kmsg.Response, finish func(kmsg.Response)) {
	if rights == nil {
		return nil, nil
	}
	if op, ok := ClusterOperation(kmsg.Key(req.Key())); ok {
		if !rights.May(acl.Cluster, op, acl.ClusterName) {
			return Refuse(req, needs(kerr.ClusterAuthorizationFailed, op, "the cluster")), nil
		}
		return nil, nil
	}
	c := check{rights, img}
	switch q := req.(type) {
	case *kmsg.ListOffsetsRequest:
		return c.listOffsets(q)
	case *kmsg.OffsetForLeaderEpochRequest:
		return c.epochEnds(q)
	case *kmsg.DeleteRecordsRequest:
		return c.deleteRecords(q)
	case *kmsg.DescribeProducersRequest:
		return c.describeProducers(q)
	case *kmsg.CreateTopicsRequest:
		return c.createTopics(q)
	case *kmsg.DeleteTopicsRequest:
		return c.deleteTopics(q)
	case *kmsg.CreatePartitionsRequest:
		return c.createPartitions(q)
	case *kmsg.DescribeConfigsRequest:
		return c.describeConfigs(q)
	case *kmsg.AlterConfigsRequest:
		return c.alterConfigs(q)
	case *kmsg.IncrementalAlterConfigsRequest:
		return c.incrementalAlterConfigs(q)
	}
	return c.coordinated(req)
}

// check has the rights of the client, and the topics that ids stand for.
type check struct {
	*acl.Rights
	img *meta.Image
}

func (c check) cluster(op acl.Operation) bool { return c.May(acl.Cluster, op, acl.ClusterName) }

// quietly is for checks whose denial refuses nothing, and is therefore not audited: they filter a list,
// or another right will do.
func (c check) quietly() check { return check{c.Quiet(), c.img} }

// nameOf returns the name of the topic with an id, "" if there is none.
func (c check) nameOf(id [16]byte) string {
	if t := c.img.TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}

// needs returns the error of a client that lacks a right.
//
// Differs from Kafka, whose message has the broker's internal description of the request.
func needs(kind *kerr.Error, op acl.Operation, what string) error {
	return apierror.New(kind, "This needs the operation %s on %s.", op, what)
}

// take removes the elements that are refused from a list, which stays empty rather than null: null
// often means all.
func take[T any](list *[]T, isRefused func(*T) bool) (refused []T) {
	if *list == nil {
		return nil
	}
	kept := make([]T, 0, len(*list))
	for i := range *list {
		if e := &(*list)[i]; isRefused(e) {
			refused = append(refused, *e)
		} else {
			kept = append(kept, *e)
		}
	}
	*list = kept
	return refused
}
