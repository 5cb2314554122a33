// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api/apitest"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
)

func TestARequestThatIsOnlyForwardedIsLeftToTheController(t *testing.T) {
	t.Parallel()
	forwarded := false
	a, err := New(Config{
		Rules:  func() *acl.Rules { return acl.NewRules(func(func(acl.Entry) bool) {}, acl.Options{}) },
		Images: &apitest.OneImage{Current: meta.Empty()},
	}, []Route{On(kmsg.UnregisterBroker, 0, 0, func(context.Context, *Call, *kmsg.UnregisterBrokerRequest) (kmsg.Response, error) {
		forwarded = true
		return kmsg.NewPtrUnregisterBrokerResponse(), nil
	})})
	if err != nil {
		t.Fatal(err)
	}
	reply, _ := a.Serve(t.Context(), &wire.Request{
		Key: int16(kmsg.UnregisterBroker), Body: kmsg.NewPtrUnregisterBrokerRequest().AppendTo(nil),
	})
	resp := kmsg.NewPtrUnregisterBrokerResponse()
	if err := resp.ReadFrom(reply.Body); err != nil {
		t.Fatal(err)
	}
	if !forwarded || resp.ErrorCode != 0 {
		t.Errorf("forwarded %v with error %d, want it forwarded", forwarded, resp.ErrorCode)
	}
}

// TestRequestsOfNodes: our own requests close the connection of a client that is no node.
func TestRequestsOfNodes(t *testing.T) {
	t.Parallel()
	for _, super := range []string{"User:admin", wire.Anonymous} {
		a, err := New(Config{Rules: func() *acl.Rules {
			return acl.NewRules(func(func(acl.Entry) bool) {}, acl.Options{SuperUsers: []string{super}})
		}}, []Route{Private(FirstPrivate, func(context.Context, *Call, []byte) (wire.Reply, wire.Pending) {
			return wire.Reply{Body: []byte{1}}, nil
		})})
		if err != nil {
			t.Fatal(err)
		}
		reply, _ := a.Serve(t.Context(), &wire.Request{Key: int16(FirstPrivate)})
		if reply.Close != (super == "User:admin") || (reply.Close && !strings.Contains(reply.Why, "super.users")) {
			t.Errorf("with the super user %s: %+v", super, reply)
		}
	}
}

// A route is refused at the start if nobody would check its requests.
func TestRouteNeedsARule(t *testing.T) {
	t.Parallel()
	raw := func(context.Context, *Call, []byte) (wire.Reply, wire.Pending) { return wire.Reply{}, nil }
	if _, err := New(Config{}, []Route{{Key: kmsg.ListOffsets, Min: 1, Max: 1, raw: raw}}); err == nil {
		t.Error("a handler that bypasses the authorizer is accepted")
	}
	if err := checkRule(&Route{Key: kmsg.LeaderAndISR}); err == nil {
		t.Error("a request without a rule is accepted")
	}
}
