// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Goal: users of a secured broker may do what ACLs allow, also after a power cut, and others nothing.
func TestSecure(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]Option{"in memory": {Secure()}, "on disk": {Secure(), OnDisk(t)}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := Start(t, opts...)
			b.Topic("orders", 1)
			ctx := within(t, 20*time.Second)
			billing := b.User("billing", kgo.DefaultProduceTopic("orders"), kgo.RecordRetries(0))
			if err := billing.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
				t.Fatalf("without an ACL: %v", err)
			}
			acl := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite).
				Allow("User:billing").AllowHosts("*")
			if _, err := kadm.NewClient(b.User("admin")).CreateACLs(ctx, acl); err != nil {
				t.Fatal(err)
			}
			if name == "in memory" {
				b.CutPower()
			}
			b.Restart()
			if err := b.User("billing", kgo.DefaultProduceTopic("orders")).ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); err != nil {
				t.Fatalf("with an ACL: %v", err)
			}
			open := client(t, b, kgo.RequestRetries(0))
			if err := open.Ping(within(t, time.Second)); err == nil {
				t.Error("a client that does not log in is served")
			}
		})
	}
}

// A user can log in as soon as User returns.
func TestUserLogsInAtOnce(t *testing.T) {
	t.Parallel()
	b := Start(t, Secure())
	for i := range 50 {
		if err := b.User(fmt.Sprint("user-", i)).Ping(within(t, 20*time.Second)); err != nil {
			t.Fatalf("user %d: %v", i, err)
		}
	}
}
