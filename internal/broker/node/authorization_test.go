// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/config"
)

// TestRightsOnEveryBroker: nodes that are super users form a cluster; a user's rights reach all brokers,
// and count for requests that a broker forwards to the controller, until they are taken away.
func TestRightsOnEveryBroker(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.more = []string{
		"authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:node-1;User:node-2;User:node-3;User:admin",
		"offsets.topic.replication.factor=3", "auto.create.topics.enable=false",
	}
	defer v.close()
	v.startLogins("SASL_PLAINTEXT")
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	leader := v.nodes[slices.IndexFunc(v.nodes, func(n *Node) bool { return n.control.controller.Active() })]
	setScram(t, leader, "alice", "alice")
	setScram(t, leader, "admin", "admin")
	v.await("the users", func(n *Node) bool { return n.Image().Scram("alice", 2) != nil && n.Image().Scram("admin", 2) != nil })
	v.create(leader, "orders", 3, 3)
	v.await("the topic", func(n *Node) bool { return n.Image().Topic("orders") != nil })

	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	as := func(user string) *kgo.Client {
		c, err := kgo.NewClient(kgo.SeedBrokers(v.addrs...), kgo.DefaultProduceTopic("orders"), kgo.RecordRetries(0),
			kgo.DisableIdempotentWrite(),
			kgo.MetadataMinAge(20*time.Millisecond), kgo.SASL(scram.Auth{User: user, Pass: user}.AsSha512Mechanism()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	alice, admin := as("alice"), as("admin")
	// create asks each broker to create a topic, two of which forward that.
	create := func(round int) (codes []int16) {
		for i := range v.nodes {
			req := kmsg.NewPtrCreateTopicsRequest()
			rt := kmsg.NewCreateTopicsRequestTopic()
			rt.Topic, rt.NumPartitions, rt.ReplicationFactor = fmt.Sprintf("alice-%d-%d", round, i), 1, 1
			req.Topics, req.TimeoutMillis = append(req.Topics, rt), 10000
			resp, err := alice.Broker(i+1).Request(ctx, req)
			if err != nil {
				t.Fatal(err)
			}
			codes = append(codes, resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
		}
		return codes
	}
	refused := []int16{29, 29, 29}
	if err := alice.ProduceSync(ctx, kgo.StringRecord("no")).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("without rights: %v", err)
	}
	if got := create(0); !slices.Equal(got, refused) {
		t.Errorf("topics are created without rights: %v", got)
	}

	allow := kmsg.NewPtrCreateACLsRequest()
	for name, op := range map[string]kmsg.ACLOperation{"orders": kmsg.ACLOperationWrite, "alice-": kmsg.ACLOperationCreate} {
		e := kmsg.NewCreateACLsRequestCreation()
		e.ResourceType, e.ResourceName, e.ResourcePatternType = kmsg.ACLResourceTypeTopic, name, kmsg.ACLResourcePatternTypePrefixed
		e.Principal, e.Host, e.Operation, e.PermissionType = "User:alice", "127.0.0.0/8", op, kmsg.ACLPermissionTypeAllow
		allow.Creations = append(allow.Creations, e)
	}
	if resp, err := allow.RequestWith(ctx, admin); err != nil || resp.Results[0].ErrorCode != 0 || resp.Results[1].ErrorCode != 0 {
		t.Fatalf("%+v %v", resp, err)
	}
	v.await("the entries", func(n *Node) bool { return n.Image().ACLCount() == 2 })
	if got := create(1); !slices.Equal(got, []int16{0, 0, 0}) {
		t.Errorf("topics that alice may create: %v", got)
	}
	for i := range 20 {
		if err := alice.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(i))).FirstErr(); err != nil {
			t.Fatalf("record %d: %v", i, err)
		}
	}

	remove := kmsg.NewPtrDeleteACLsRequest()
	filter := kmsg.NewDeleteACLsRequestFilter()
	filter.ResourceType, filter.ResourcePatternType, filter.Operation, filter.PermissionType = 1, 1, 1, 1 // any
	remove.Filters = append(remove.Filters, filter)
	if resp, err := remove.RequestWith(ctx, alice); err != nil || resp.Results[0].ErrorCode != kerr.ClusterAuthorizationFailed.Code {
		t.Errorf("alice removes entries: %+v %v", resp, err)
	}
	if resp, err := remove.RequestWith(ctx, admin); err != nil || len(resp.Results[0].MatchingACLs) != 2 {
		t.Fatalf("%+v %v", resp, err)
	}
	v.await("no entries", func(n *Node) bool { return n.Image().ACLCount() == 0 })
	if got := create(2); !slices.Equal(got, refused) {
		t.Errorf("topics are created with rights that were taken away: %v", got)
	}
}
