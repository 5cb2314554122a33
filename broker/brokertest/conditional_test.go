// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Goal: an unmodified client appends on a condition if it may read and write, also after a power cut.
func TestConditionalAppends(t *testing.T) {
	t.Parallel()
	b := Start(t, Secure())
	b.Topic("accounts", 3, "gregor.keys=conditional")
	ctx := within(t, 2*time.Minute)
	for user, operations := range map[string][]kadm.ACLOperation{"writer": {kadm.OpWrite}, "bank": {kadm.OpWrite, kadm.OpRead}} {
		acl := kadm.NewACLs().Topics("accounts").ResourcePatternType(kadm.ACLPatternLiteral).Operations(operations...).
			Allow("User:" + user).AllowHosts("*")
		if _, err := kadm.NewClient(b.User("admin")).CreateACLs(ctx, acl); err != nil {
			t.Fatal(err)
		}
	}
	try := func(client *kgo.Client, expected string, want error) {
		t.Helper()
		record := &kgo.Record{Topic: "accounts", Key: []byte("ada")}
		record.Headers = []kgo.RecordHeader{{Key: "gregor.expect", Value: []byte(expected)}}
		if err := client.ProduceSync(ctx, record).FirstErr(); !errors.Is(err, want) {
			t.Fatalf("gregor.expect=%s: got %v, want %v", expected, err, want)
		}
	}

	try(b.User("writer"), "none", kerr.TopicAuthorizationFailed)
	bank := b.User("bank")
	try(bank, "none", nil)
	try(bank, "none", kerr.InvalidUpdateVersion)
	try(bank, "1", kerr.InvalidRecord)
	try(bank, "0", nil)

	b.CutPower()
	b.Restart()
	bank = b.User("bank", kgo.MetadataMinAge(10*time.Millisecond))
	try(bank, "none", kerr.InvalidUpdateVersion)
	try(bank, "0", kerr.InvalidUpdateVersion)
	try(bank, "1", nil)
}
