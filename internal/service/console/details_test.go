// SPDX-License-Identifier: Apache-2.0

package console

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/voters"
	"gregor/internal/security/acl"
	"gregor/internal/service"
)

// The brokers check these rights themselves, since any client can send Gregor's tagged fields.
func TestTaggedRequestsNeedRights(t *testing.T) {
	t.Parallel()
	f := startSecured(t)
	f.broker.Topic("orders", 1)
	f.produce("orders", "a")
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, acl.ClusterName)
	options, err := f.console.env.ClientOptions(service.Identity{Principal: "User:ann", Host: "127.0.0.1"})
	f.check(err)
	ann, err := kgo.NewClient(options...)
	f.check(err)
	defer ann.Close()
	for cl, want := range map[*kgo.Client]struct {
		writers int
		resign  error
	}{ann: {0, kerr.ClusterAuthorizationFailed}, f.client: {1, kerr.EligibleLeadersNotAvailable}} {
		d, err := askDetails(t.Context(), cl.Broker(1), []byte(`{"topic":"orders"}`)), voters.Resign(t.Context(), cl, 1)
		if len(d.Writers) != want.writers || !errors.Is(err, want.resign) {
			t.Errorf("got %v and %v, want %v", d, err, want)
		}
	}
	f.check(voters.Resign(t.Context(), f.client, 2)) // which does not lead
}
