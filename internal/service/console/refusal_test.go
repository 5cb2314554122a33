// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/security/acl"
)

// A request after a refusal is wasted, adds a second denial to the audit log, and may make half a change.
func TestNoRequestFollowsAMissingRight(t *testing.T) {
	t.Parallel()
	f := startSecured(t, brokertest.Override("gregor.console.preview=true"))
	f.broker.Topic("t", 1, "gregor.mask=card", "gregor.mask.preview=true")
	f.commit("g", "t", 0)
	f.joinStreamsGroup("app", "t", 0)
	f.setPassword("bob", "secret")
	f.check(client.Mechanisms[0].SetPassword(t.Context(), f.client, "bob", "secret", client.MinScramIterations))
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "t")
	f.grant("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "*")
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, acl.ClusterName)
	f.grant("dave", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "t")
	f.grant("dave", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, acl.ClusterName)
	standalone := f.visitStandalone(f.broker.User("dave"), nil)
	ann := f.logIn("ann").withChanges()
	f.refresh()
	for _, c := range []struct {
		v            *visitor
		route, input string
		request      kmsg.Key
		want         int
	}{
		{ann, "application/reset", `{"group":"app","to":"start"}`, kmsg.StreamsGroupDescribe, 0},
		{ann, "user/save?apply", `{"name":"carol","password":"secret"}`, kmsg.AlterUserSCRAMCredentials, 1},
		{ann, "user/save?apply", `{"name":"bob","password":"other","exists":true}`, kmsg.AlterUserSCRAMCredentials, 1},
		{ann, "user/delete?apply=bob", `{"name":"bob"}`, kmsg.AlterUserSCRAMCredentials, 1},
		{standalone, "topic/producers", `{"topic":"t"}`, kmsg.DescribeLogDirs, 0},
	} {
		f.requests.take()
		c.v.expect(http.StatusForbidden, c.route, c.input)
		if got := f.requests.take()[c.request]; got != c.want {
			t.Errorf("%s %s sends %d requests %s, want %d", c.route, c.input, got, c.request.Name(), c.want)
		}
	}
	// The offset of a masked record need not exist for its bytes to be refused, because it is not fetched.
	ann.expect(http.StatusForbidden, "record/bytes", `{"topic":"t","offset":"7"}`)

	// Finding the group's lag lists offsets too, so the seek is compared with a plan that does nothing else.
	f.grant("ann", kmsg.ACLOperationDelete, kmsg.ACLResourceTypeGroup, "g")
	f.requests.take()
	ann.call("group/delete", `{"group":"g"}`)
	want := f.requests.take()[kmsg.ListOffsets]
	ann.expect(http.StatusForbidden, "group/seek", `{"group":"g","to":"end"}`, "READ on topic t")
	if got := f.requests.take()[kmsg.ListOffsets]; got != want {
		t.Errorf("the refused seek sends %d requests ListOffsets, want %d", got, want)
	}
}

func TestNoRequestFollowsARefusalOfTheBroker(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("gregor.console.audit.topic=t"))
	f.broker.Topic("t", 1)
	f.refresh()
	f.broker.Fail(kmsg.ListOffsets, kerr.TopicAuthorizationFailed, 1000)
	for name, input := range map[string]string{"audit": `{}`, "records/search": `{"topic":"t","until":5}`} {
		f.requests.take()
		f.visit().expect(http.StatusForbidden, name, input)
		if got := f.requests.take()[kmsg.ListOffsets]; got != 1 {
			t.Errorf("%s sends %d requests ListOffsets, want 1", name, got)
		}
	}
}

func TestNoRequestFollowsARefusalOfTheRegistry(t *testing.T) {
	t.Parallel()
	var after atomic.Int32
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/subjects/s/versions/-1":
			fmt.Fprint(w, `{"subject":"s"}`)
		case "/subjects/s/versions":
			http.Error(w, `{"error_code":40301,"message":"refused"}`, http.StatusForbidden)
		default:
			after.Add(1)
		}
	}))
	defer refusing.Close()
	f := startFixture(t, brokertest.Override("gregor.console.registry.url="+refusing.URL))
	f.visit().expect(http.StatusForbidden, "schema", `{"subject":"s"}`)
	if got := after.Load(); got != 0 {
		t.Errorf("%d requests follow the refusal, want none", got)
	}
}
