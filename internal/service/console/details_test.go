// SPDX-License-Identifier: Apache-2.0

package console

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/observe"
	"gregor/internal/client/voters"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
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
	reporting := &observe.Snapshot{Brokers: []observe.Broker{{Broker: diagnose.Broker{ID: 1}}}}
	reporting.Brokers[0].Reports = true
	for _, c := range []struct {
		who     string
		client  *kgo.Client
		writers int
		resign  error
	}{
		{"ann", ann, 0, kerr.ClusterAuthorizationFailed},
		{"the console", f.client, 1, kerr.EligibleLeadersNotAvailable},
	} {
		if got := reporting.Details(t.Context(), c.client, activity.DetailsRequest{Topic: "orders"}).Writers; len(got) != c.writers {
			t.Errorf("%s sees the writers %v, want %d", c.who, got, c.writers)
		}
		if err := voters.Resign(t.Context(), c.client, 1); !errors.Is(err, c.resign) {
			t.Errorf("%s makes the leader resign: got %v, want %v", c.who, err, c.resign)
		}
	}
	f.check(voters.Resign(t.Context(), f.client, 2)) // Node 2 does not lead, so there is nothing to do.
}
