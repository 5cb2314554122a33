// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fixedAnswer answers every request alike, and keeps the last one.
type fixedAnswer struct {
	request  kmsg.Request
	response kmsg.Response
	err      error
}

func (f *fixedAnswer) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	f.request = req
	return f.response, f.err
}

func tokenAction(ctx context.Context, t tokensTool, action string) error {
	switch action {
	case "create":
		return t.create(ctx, 1000)
	case "renew":
		return t.setExpiry(ctx, action, "bWFjMQ==", 2000, t.renew)
	case "expire":
		return t.setExpiry(ctx, action, "bWFjMQ", -1, t.expire)
	}
	return t.describe(ctx)
}

func TestTokenActions(t *testing.T) {
	t.Parallel()
	may := func(day int) int64 { return time.Date(2024, 5, day, 12, 30, 0, 0, time.Local).UnixMilli() }
	mac := []byte("mac1")
	const table = "TOKENID HMAC OWNER REQUESTER RENEWERS ISSUEDATE EXPIRYDATE MAXDATE " +
		"id1 bWFjMQ== User:ann User:admin [User:bob] 2024-05-01T12:30 2024-05-02T12:30 2024-05-08T12:30"
	for _, c := range []struct {
		action   string
		request  kmsg.Request
		response kmsg.Response
		ending   string
	}{
		{"create", &kmsg.CreateDelegationTokenRequest{
			MaxLifetimeMillis: 1000, OwnerPrincipalType: new("User"), OwnerPrincipalName: new("ann"),
			Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "User", PrincipalName: "bob"}},
		}, &kmsg.CreateDelegationTokenResponse{
			TokenID: "id1", HMAC: mac, PrincipalType: "User", PrincipalName: "ann", TokenRequesterPrincipalType: "User",
			TokenRequesterPrincipalName: "admin", IssueTimestamp: may(1), ExpiryTimestamp: may(2), MaxTimestamp: may(8),
		}, "tokenId : id1 " + table},
		{"describe", &kmsg.DescribeDelegationTokenRequest{
			Owners: []kmsg.DescribeDelegationTokenRequestOwner{{PrincipalType: "User", PrincipalName: "ann"}},
		}, &kmsg.DescribeDelegationTokenResponse{TokenDetails: []tokenDetail{{
			TokenID: "id1", HMAC: mac, PrincipalType: "User", PrincipalName: "ann", TokenRequesterPrincipalType: "User",
			TokenRequesterPrincipalName: "admin", IssueTimestamp: may(1), ExpiryTimestamp: may(2), MaxTimestamp: may(8),
			Renewers: []kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{{PrincipalType: "User", PrincipalName: "bob"}},
		}}}, "Total number of tokens : 1 " + table},
		{"renew", &kmsg.RenewDelegationTokenRequest{HMAC: mac, RenewTimeMillis: 2000},
			&kmsg.RenewDelegationTokenResponse{ExpiryTimestamp: may(3)}, "Completed renew operation. New expiry date : 2024-05-03T12:30"},
		{"expire", &kmsg.ExpireDelegationTokenRequest{HMAC: mac, ExpiryPeriodMillis: -1},
			&kmsg.ExpireDelegationTokenResponse{ExpiryTimestamp: may(4)}, "Completed expire operation. New expiry date : 2024-05-04T12:30"},
	} {
		var out strings.Builder
		broker := &fixedAnswer{response: c.response}
		tool := tokensTool{env: &Env{Out: &out}, to: broker, owners: []string{"User:ann"}, renewers: []string{"User:bob"}}
		err := tokenAction(t.Context(), tool, c.action)
		if got := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.HasSuffix(got, c.ending) {
			t.Errorf("%s printed %q (%v), want the ending %q", c.action, got, err, c.ending)
		}
		if !reflect.DeepEqual(broker.request, c.request) {
			t.Errorf("%s sent %+v, want %+v", c.action, broker.request, c.request)
		}
	}
}

func TestTokenActionsThatFail(t *testing.T) {
	t.Parallel()
	code := kerr.DelegationTokenAuthDisabled.Code
	for action, refusal := range map[string]kmsg.Response{
		"create":   &kmsg.CreateDelegationTokenResponse{ErrorCode: code},
		"renew":    &kmsg.RenewDelegationTokenResponse{ErrorCode: code},
		"expire":   &kmsg.ExpireDelegationTokenResponse{ErrorCode: code},
		"describe": &kmsg.DescribeDelegationTokenResponse{ErrorCode: code},
	} {
		for want, broker := range map[string]*fixedAnswer{
			"DelegationToken": {response: refusal}, "connection lost": {err: errors.New("connection lost")},
		} {
			var out strings.Builder
			err := tokenAction(t.Context(), tokensTool{env: &Env{Out: &out}, to: broker}, action)
			if !strings.Contains(fmt.Sprint(err), want) || strings.Count(out.String(), "\n") != 1 {
				t.Errorf("%s printed %q (%v), want one line and an error with %q", action, out.String(), err, want)
			}
		}
	}
}

// The file of properties is missing, so no command line gets as far as a connection.
func TestTokenCommandLines(t *testing.T) {
	t.Parallel()
	common := []string{"--bootstrap-server", "unused", "--command-config", filepath.Join(t.TempDir(), "missing.properties")}
	for line, want := range map[string]string{
		"--create --describe":              "exactly one action",
		"--create":                         `Missing required argument "[max-life-time-period]"`,
		"--renew --renew-time-period 1":    `Missing required argument "[hmac]"`,
		"--describe --hmac bWFj":           "can't be used with",
		"--describe --owner-principal ann": "principalType:principalName but got ann",
		"--describe":                       "missing.properties",
	} {
		_, complaints, status := run(t, "kafka-delegation-tokens", append(strings.Fields(line), common...)...)
		if status != 1 || !strings.Contains(complaints, want) {
			t.Errorf("%s: status %d and %.200q, want 1 and %q", line, status, complaints, want)
		}
	}
}
