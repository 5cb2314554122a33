// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/apierror"
)

// Refuse returns the response to a request that is refused as a whole. The error is in its
// top-level fields, and in its elements where Kafka sets it there.
func Refuse(req kmsg.Request, err error) kmsg.Response {
	code, message := apierror.Answer(err)
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	v := reflect.ValueOf(resp).Elem()
	if f := v.FieldByName("ErrorCode"); f.IsValid() {
		f.SetInt(int64(code))
	}
	if f := v.FieldByName("ErrorMessage"); f.IsValid() {
		f.Set(reflect.ValueOf(message))
	}

	switch q := req.(type) {
	case *kmsg.JoinGroupRequest:
		if q.Version < 7 {
			resp.(*kmsg.JoinGroupResponse).Protocol = new(string)
		}
	case *kmsg.CreateACLsRequest:
		r := resp.(*kmsg.CreateACLsResponse)
		for range q.Creations {
			r.Results = append(r.Results, kmsg.CreateACLsResponseResult{ErrorCode: code, ErrorMessage: message})
		}
	case *kmsg.DeleteACLsRequest:
		r := resp.(*kmsg.DeleteACLsResponse)
		for range q.Filters {
			r.Results = append(r.Results, kmsg.DeleteACLsResponseResult{ErrorCode: code, ErrorMessage: message})
		}
	case *kmsg.AlterClientQuotasRequest:
		r := resp.(*kmsg.AlterClientQuotasResponse)
		for _, e := range q.Entries {
			entry := kmsg.AlterClientQuotasResponseEntry{ErrorCode: code, ErrorMessage: message}
			for _, part := range e.Entity {
				entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
			}
			r.Entries = append(r.Entries, entry)
		}
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		var users []string
		for _, d := range q.Deletions {
			users = append(users, d.Name)
		}
		for _, u := range q.Upsertions {
			users = append(users, u.Name)
		}
		slices.Sort(users)
		r := resp.(*kmsg.AlterUserSCRAMCredentialsResponse)
		for _, name := range slices.Compact(users) {
			r.Results = append(r.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: name, ErrorCode: code, ErrorMessage: message})
		}
	case *kmsg.AlterReplicaLogDirsRequest:
		r := resp.(*kmsg.AlterReplicaLogDirsResponse)
		for _, d := range q.Dirs {
			for _, t := range d.Topics {
				rt := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					rt.Partitions = append(rt.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: p, ErrorCode: code})
				}
				r.Topics = append(r.Topics, rt)
			}
		}
	case *kmsg.ElectLeadersRequest:
		r := resp.(*kmsg.ElectLeadersResponse)
		for _, t := range q.Topics {
			rt := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.ElectLeadersResponseTopicPartition{
					Partition:    p,
					ErrorCode:    code,
					ErrorMessage: message,
				})
			}
			r.Topics = append(r.Topics, rt)
		}
	case *kmsg.AlterPartitionAssignmentsRequest:
		r := resp.(*kmsg.AlterPartitionAssignmentsResponse)
		for _, t := range q.Topics {
			rt := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{
					Partition:    p.Partition,
					ErrorCode:    code,
					ErrorMessage: message,
				})
			}
			r.Topics = append(r.Topics, rt)
		}
	case *kmsg.WriteTxnMarkersRequest:
		refuseMarkers(q, resp.(*kmsg.WriteTxnMarkersResponse), code)
	case *kmsg.AddPartitionsToTxnRequest:
		if q.Version >= 4 {
			break
		}
		r := resp.(*kmsg.AddPartitionsToTxnResponse)
		for _, t := range q.Topics {
			rt := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p, ErrorCode: code})
			}
			r.Topics = append(r.Topics, rt)
		}
	case *kmsg.OffsetCommitRequest:
		resp.(*kmsg.OffsetCommitResponse).Topics = refusedCommits(q.Topics, code)
	case *kmsg.TxnOffsetCommitRequest:
		resp.(*kmsg.TxnOffsetCommitResponse).Topics = refusedTxnCommits(q.Topics, code)
	}

	return resp
}

func refuseMarkers(q *kmsg.WriteTxnMarkersRequest, r *kmsg.WriteTxnMarkersResponse, code int16) {
	for _, m := range q.Markers {
		rm := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		for _, t := range m.Topics {
			rt := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				rt.Partitions = append(rt.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: code})
			}
			rm.Topics = append(rm.Topics, rt)
		}
		r.Markers = append(r.Markers, rm)
	}
}

func refusedCommits(topics []kmsg.OffsetCommitRequestTopic, code int16) (out []kmsg.OffsetCommitResponseTopic) {
	for _, t := range topics {
		rt := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			rt.Partitions = append(rt.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
		}
		out = append(out, rt)
	}
	return out
}

func refusedTxnCommits(topics []kmsg.TxnOffsetCommitRequestTopic, code int16) (out []kmsg.TxnOffsetCommitResponseTopic) {
	for _, t := range topics {
		rt := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			rt.Partitions = append(rt.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
		}
		out = append(out, rt)
	}
	return out
}
