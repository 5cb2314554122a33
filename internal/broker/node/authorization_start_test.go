// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/controllerapi"
	"gregor/internal/config"
	"gregor/internal/security/acl"
	"gregor/internal/security/certs/certstest"
)

var openIfNoACL = []string{
	"authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true",
}

// An active controller that has not loaded the ACLs neither allows nor denies: brokers must ask again.
func TestControllerBeforeACLs(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	v.more = openIfNoACL
	defer v.close()
	v.startAll() // up to the metadata log
	v.commitRecords(allowAll("User:ann", kmsg.ACLResourceTypeCluster, acl.ClusterName))
	list := func(user string) error {
		resp, _, err := v.nodes[0].control.service.Serve(t.Context(), kmsg.NewPtrListPartitionReassignmentsRequest(),
			controllerapi.Caller{Principal: "User:" + user})
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.(*kmsg.ListPartitionReassignmentsResponse).ErrorCode)
	}
	if ann, bob, super := list("ann"), list("bob"), list("ANONYMOUS"); !errors.Is(ann, kerr.NotController) ||
		!errors.Is(bob, kerr.NotController) || super != nil {
		t.Errorf("before: %v; %v; %v", ann, bob, super)
	}
	if err := v.nodes[0].awaitMetadata(t.Context()); err != nil {
		t.Fatal(err)
	}
	v.nodes[0].publisher.catchUp()
	if ann, bob := list("ann"), list("bob"); ann != nil || !errors.Is(bob, kerr.ClusterAuthorizationFailed) {
		t.Errorf("after: %v; %v", ann, bob)
	}
}

// A controller that was down while ACLs changed does not decide by those that it has on its disk.
func TestControllerWithOldACLs(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 0, "controller", "controller", "controller")
	v.more = openIfNoACL
	defer v.close()
	v.startAllWhole()
	may := func(n *Node, user string) bool {
		return n.access.Rules.Load().Of("User:"+user, "").May(acl.Topic, acl.Read, "orders")
	}
	v.await("rules", func(n *Node) bool { return may(n, "bob") })
	stop(t, v.nodes[2])
	v.nodes[2] = nil
	v.commitRecords(allowAll("User:ann", kmsg.ACLResourceTypeTopic, "orders"))
	v.kill(0)
	v.kill(1)
	v.startWhole(2)
	if may(v.nodes[2], "bob") {
		t.Error("old ACLs are in force")
	}
	v.startWhole(0)
	v.await("new rules", func(n *Node) bool { return may(n, "ann") && !may(n, "bob") })
}

// ACLs and super.users name principals as the mapping rules do, and a node that is no super user by them
// says so.
func TestMappedPrincipals(t *testing.T) {
	t.Parallel()
	ca := certstest.New(t, "CA")
	trust, keys := ca.Files(t, t.TempDir(), "NODE")
	v := newVoters(t, 1, "broker")
	v.more = []string{
		"listener.security.protocol.map=PLAINTEXT:SSL", "ssl.client.auth=required", "ssl.keystore.location=" + keys, "ssl.truststore.location=" + trust,
		"ssl.principal.mapping.rules=RULE:^CN=([A-Za-z]+).*$/$1/L", "authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:node",
	}
	defer v.close()
	v.startAllWhole()
	v.commitRecords(allowAll("User:ann", kmsg.ACLResourceTypeTopic, "mapped"),
		allowAll("User:CN=Ann", kmsg.ACLResourceTypeTopic, "subject"))
	ann := tlsClient(t, ca, "Ann")
	for _, addr := range v.addrs {
		if mapped, subject := mayCreateTopic(t, addr, ann,
			"mapped"), mayCreateTopic(t, addr, ann, "subject"); mapped != 0 || subject != 29 {
			t.Errorf("%s: errors %d and %d", addr, mapped, subject)
		}
	}

	v.kill(1)
	_, keys = ca.Files(t, t.TempDir(), "Stranger")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, which := range []string{"a node of the cluster", "a new node"} {
		err := v.make(1, "ssl.keystore.location="+keys).Start(ctx)
		if err == nil || !strings.Contains(err.Error(), `"User:stranger" at listener PLAINTEXT of node 1, and needs a place in super.users`) {
			t.Fatalf("%s: %v", which, err)
		}
		v.nodes[1], v.disks[1] = nil, vfs.NewMem()
	}
}
