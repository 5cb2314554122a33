// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"io"
	"strings"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/security/sasl/oauth/oauthtest"
)

func TestUsesEndWithTheirGrant(t *testing.T) {
	t.Parallel()
	issuer := oauthtest.New(t)
	settings := append(saslSettings(issuer), "gregor.oauthbearer.groups.claim.name=groups", "group.initial.rebalance.delay.ms=0",
		"sasl.oauthbearer.jwks.endpoint.refresh.ms=1000")
	c := startProxy(t, brokertest.Start(t, options(settings...)...))
	member := func(groups ...string) caller {
		return c.with("Authorization: Bearer " + issuer.Token(map[string]any{"groups": groups}))
	}
	root := c.as("root", "r")
	root.want("POST "+cluster+"/topics", `{"topic_name":"t"}`, 201)
	root.allow("User:alice", "READ", "GROUP", "g")
	root.allow("Group:finance", "READ", "TOPIC", "t")
	root.want("POST /topics/t", `{"records":[{"value":"MQ=="},{"value":"Mg=="}]}`, 200)

	finance := member("finance")
	finance.want("POST /consumers/g", `{"name":"i","auto.offset.reset":"earliest","auto.commit.enable":false}`, 200)
	finance.want("POST "+instance+"/subscription", `{"topics":["t"]}`, 204)
	finance.await(poll+"&max_bytes=1", "", "MQ==")
	member().want(poll, "", 403)
	// The consumer has kept its position, which was not committed.
	back := member("finance", "sales")
	back.want(poll, "", 200, `"offset":1`)
	root.want("POST /topics/t", record, 200)
	if got := back.await(poll, "", "aGk="); strings.Count(got, "offset") != 1 {
		t.Errorf("after a change of groups the consumer returns %s, want only the new record", got)
	}

	stream := finance.open("GET "+cluster+"/topics/t/records", nil)
	defer stream.Body.Close()
	issuer.Rotate()
	events, err := io.ReadAll(stream.Body)
	if err != nil || !hasInOrder(string(events), "event: failure", "40101", "the login has ended") {
		t.Errorf("the stream of a withdrawn token has %s, %v; want it to end with the cause", events, err)
	}
}
