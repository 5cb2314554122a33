// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	_ "embed"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/authorizer"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
)

//go:embed testdata/access.txt
var kafkaAccess string

// Who is served a request and what it needs is as Kafka's sources say, for every
// request that Kafka has.
func TestAccess(t *testing.T) {
	t.Parallel()
	listed := map[int]bool{}
	for line := range strings.Lines(kafkaAccess) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		row := strings.Split(strings.TrimSpace(line), " | ")
		key, err := strconv.Atoi(row[0])
		if err != nil || len(row) != 4 {
			t.Fatalf("%q: %v", line, err)
		}
		listed[key] = true
		want := map[string]Listeners{
			"broker":            ClientListener | BrokerListener,
			"broker controller": allListeners,
			"controller":        nodeListeners, // differs from Kafka: also between brokers
		}[row[2]]
		if kmsg.Key(key) == kmsg.Fetch {
			want = ClientListener | BrokerListener // differs from Kafka: not to controllers
		}
		got := accessByKey[key]
		if want == 0 || got.Listeners != want {
			t.Errorf("%s: listeners %03b, want %03b", row[1], got.Listeners, want)
		}
		if rights := namesOf(authorizer.Rights(kmsg.Key(key))); rights != row[3] {
			t.Errorf("%s: rights %s, want %s", row[1], rights, row[3])
		}
	}
	for key := range accessByKey {
		if has := accessByKey[key].Listeners != 0; has != listed[key] || has != (layouts[key].fields != "") {
			t.Errorf("key %d: has a row: %t, Kafka has the request: %t", key, has, listed[key])
		}
	}
}

func namesOf(rights []authorizer.Right) string {
	if len(rights) == 0 {
		return "-"
	}
	var out []string
	for _, r := range rights {
		operation := kmsg.ACLOperation(r.Operation).String()
		if r.Operation == acl.TwoPhaseCommit {
			operation = "TWO_PHASE_COMMIT"
		}
		out = append(out, operation+" "+kmsg.ACLResourceType(r.Resource).String())
	}
	return strings.Join(out, ", ")
}

// A listener serves, and lists in ApiVersions, what is for its kind.
func TestListeners(t *testing.T) {
	t.Parallel()
	by := ClientListener
	answer := func(context.Context, *Call, kmsg.Request) (kmsg.Response, error) {
		return kmsg.NewPtrHeartbeatResponse(), nil
	}
	private := func(context.Context, *Call, []byte) (wire.Reply, wire.Pending) { return wire.Reply{}, nil }
	a, err := New(Config{Listeners: func(string) Listeners { return by }}, []Route{
		On(kmsg.Heartbeat, 0, 4, answer), On(kmsg.CreateTopics, 2, 7, answer), On(kmsg.BrokerHeartbeat, 0, 1, answer),
		Private(FirstPrivate, private),
	})
	if err != nil {
		t.Fatal(err)
	}
	body := map[kmsg.Key][]byte{
		kmsg.Heartbeat:       kmsg.NewPtrHeartbeatRequest().AppendTo(nil),
		kmsg.BrokerHeartbeat: kmsg.NewPtrBrokerHeartbeatRequest().AppendTo(nil),
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version = 2
	body[kmsg.CreateTopics] = create.AppendTo(nil)
	for _, c := range []struct {
		by     Listeners
		served []kmsg.Key
		listed int
	}{
		{ClientListener, []kmsg.Key{kmsg.Heartbeat, kmsg.CreateTopics}, 3},
		{ClientListener | BrokerListener, []kmsg.Key{kmsg.Heartbeat, kmsg.CreateTopics, kmsg.BrokerHeartbeat, FirstPrivate}, 3},
		{ControllerListener, []kmsg.Key{kmsg.CreateTopics, kmsg.BrokerHeartbeat, FirstPrivate}, 2},
	} {
		by = c.by
		served := map[kmsg.Key]bool{}
		for _, key := range c.served {
			served[key] = true
		}
		for _, key := range []kmsg.Key{kmsg.Heartbeat, kmsg.CreateTopics, kmsg.BrokerHeartbeat, FirstPrivate} {
			version := int16(0)
			if key == kmsg.CreateTopics {
				version = 2
			}
			reply, _ := a.Serve(t.Context(), &wire.Request{Key: int16(key), Version: version, Body: body[key], Conn: new(wire.Conn)})
			if reply.Close == served[key] {
				t.Errorf("listener %03b, key %d: closed %t (%s)", c.by, key, reply.Close, reply.Why)
			}
		}
		reply, _ := a.Serve(t.Context(), &wire.Request{Key: int16(kmsg.ApiVersions), Conn: new(wire.Conn)})
		resp := kmsg.NewPtrApiVersionsResponse()
		if err := resp.ReadFrom(reply.Body); err != nil || len(resp.ApiKeys) != c.listed {
			t.Errorf("listener %03b: %d keys listed, want %d (%v)", c.by, len(resp.ApiKeys), c.listed, err)
		}
	}
}
