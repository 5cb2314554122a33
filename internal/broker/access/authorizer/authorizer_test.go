// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/security/acl"
)

// Responses of a running broker are compared in internal/broker/node, with internal/broker/api/testdata/rights.txt.

func rightsOf(entries ...acl.Entry) *acl.Rights {
	for i := range entries {
		entries[i].Pattern, entries[i].Principal, entries[i].Host, entries[i].Permission = acl.Literal, "User:ann", "*", acl.Allow
	}
	return acl.NewRules(slices.Values(entries), acl.Options{}).Of("User:ann", "10.0.0.1")
}

// TestDecide sends a request of which a part is refused to two controllers, because the first has lost
// its place meanwhile.
func TestDecide(t *testing.T) {
	t.Parallel()
	rights := rightsOf(acl.Entry{Resource: acl.Topic, Name: "mine", Operation: acl.Alter})
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "mine"}, {Topic: "yours"}}
	var failure error = kerr.NotController
	for range 2 {
		_, resp, err := Decide(rights, meta.Empty(), req, func(part kmsg.Request) ([]meta.Record, kmsg.Response, error) {
			if topics := part.(*kmsg.CreatePartitionsRequest).Topics; len(topics) != 1 || topics[0].Topic != "mine" {
				t.Errorf("the controller decides on %v", topics)
			}
			return nil, &kmsg.CreatePartitionsResponse{Topics: []kmsg.CreatePartitionsResponseTopic{{Topic: "mine"}}}, failure
		})
		if err != failure {
			t.Fatal(err)
		}
		failure = nil
		if err != nil {
			continue
		}
		got := resp.(*kmsg.CreatePartitionsResponse).Topics
		if len(got) != 2 || got[0].ErrorCode != 0 || got[1].Topic != "yours" || got[1].ErrorCode != kerr.TopicAuthorizationFailed.Code {
			t.Errorf("%+v", got)
		}
	}
}

// TestNodes: the controller does not restrict what nodes send for themselves, also while they serve a
// client.
func TestNodes(t *testing.T) {
	t.Parallel()
	called := false
	_, _, err := Decide(
		rightsOf(),
		meta.Empty(),
		kmsg.NewPtrAllocateProducerIDsRequest(),
		func(kmsg.Request) ([]meta.Record, kmsg.Response, error) {
			called = true
			return nil, nil, nil
		},
	)
	if err != nil || !called {
		t.Errorf("%v, %v", called, err)
	}
}

// TestNothingMeansAll: a list from which everything is removed does not become null, which would mean
// everything.
func TestNothingMeansAll(t *testing.T) {
	t.Parallel()
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version = 8
	req.Groups = []kmsg.OffsetFetchRequestGroup{
		{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}},
	}
	refused, finish := Check(rightsOf(acl.Entry{Resource: acl.Group, Name: "g", Operation: acl.Describe}), meta.Empty(), req)
	if refused != nil || finish == nil || req.Groups[0].Topics == nil || len(req.Groups[0].Topics) != 0 {
		t.Errorf("%v, topics %#v", refused, req.Groups[0].Topics)
	}
}

// A request without a rule is refused, whatever the client may do otherwise.
func TestUnknownRequest(t *testing.T) {
	t.Parallel()
	rights := rightsOf(acl.Entry{Resource: acl.Cluster, Name: acl.ClusterName, Operation: acl.All})
	refused, _ := Check(rights, meta.Empty(), kmsg.NewPtrLeaderAndISRRequest())
	if r, ok := refused.(*kmsg.LeaderAndISRResponse); !ok || r.ErrorCode != kerr.ClusterAuthorizationFailed.Code {
		t.Errorf("the response is %+v, want CLUSTER_AUTHORIZATION_FAILED", refused)
	}
}
