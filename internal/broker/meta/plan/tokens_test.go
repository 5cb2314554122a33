// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
)

var testIssuer = TokenIssuer{Key: meta.Secret("key"), Lifetime: 100, MaxLifetime: 150}

type createToken = kmsg.CreateDelegationTokenRequest

func renewers(kind, name string, n int) []kmsg.CreateDelegationTokenRequestRenewer {
	return slices.Repeat([]kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: kind, PrincipalName: name}}, n)
}

func TestCreateToken(t *testing.T) {
	t.Parallel()
	img := meta.Empty()
	full := with(t, img, meta.TokenRecord{Token: meta.Token{Renewers: slices.Repeat([]string{strings.Repeat("x", 1<<20)}, 64)}})
	for name, c := range map[string]struct {
		issuer TokenIssuer
		img    *meta.Image
		req    createToken
		want   string
	}{
		"default":         {testIssuer, img, createToken{MaxLifetimeMillis: -1}, "User:ann [ops] 1100 1150"},
		"short":           {testIssuer, img, createToken{MaxLifetimeMillis: 7}, "User:ann [ops] 1007 1007"},
		"too long":        {testIssuer, img, createToken{MaxLifetimeMillis: math.MaxInt64}, "User:ann [ops] 1100 1150"},
		"no end":          {TokenIssuer{testIssuer.Key, 100, math.MaxInt64}, img, createToken{}, "User:ann [ops] 1100 9223372036854775807"},
		"for another":     {testIssuer, img, createToken{OwnerPrincipalType: new("User"), OwnerPrincipalName: new("bob")}, "User:bob [] 1100 1150"},
		"for a role":      {testIssuer, img, createToken{OwnerPrincipalType: new("Role"), OwnerPrincipalName: new("admin")}, "error 67"},
		"without a type":  {testIssuer, img, createToken{OwnerPrincipalName: new("User:admin")}, "error 67"},
		"a group renews":  {testIssuer, img, createToken{Renewers: renewers("Group", "g", 1)}, "error 67"},
		"many renewers":   {testIssuer, img, createToken{Renewers: renewers("User", "", 10_000)}, "error 44"},
		"a long name":     {testIssuer, img, createToken{Renewers: renewers("User", strings.Repeat("x", 40_000), 1)}, "error 44"},
		"too many tokens": {testIssuer, full, createToken{}, "error 44"},
		"no key":          {TokenIssuer{}, img, createToken{}, "error 61"},
	} {
		records, resp := c.issuer.Create(c.img, &c.req, TokenCaller{"User:ann", []string{"ops"}, 1000}, rand.NewPCG(1, 2))
		got := fmt.Sprint("error ", resp.ErrorCode)
		if len(records) > 0 {
			token := with(t, c.img, records...).TokenByHMAC(resp.HMAC)
			got = fmt.Sprint(token.Owner, " ", token.Groups, token.Expires, token.MaxExpires)
			if bytes.Contains(meta.AppendRecord(nil, records[0]), resp.HMAC) {
				t.Errorf("%s: the HMAC is in the record", name)
			}
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestRenewAndExpireToken(t *testing.T) {
	t.Parallel()
	req := &createToken{OwnerPrincipalType: new("User"), OwnerPrincipalName: new("owner"), Renewers: renewers("User", "renewer", 1)}
	records, token := testIssuer.Create(meta.Empty(), req, TokenCaller{Principal: "User:requester"}, rand.NewPCG(1, 2))
	img := with(t, meta.Empty(), records...)
	outcome := func(records []meta.Record, _ kmsg.Response, err error) string {
		if code, _ := answer(err); code != 0 {
			return fmt.Sprint("error ", code)
		}
		if left := with(t, img, records...).TokenByHMAC(token.HMAC); left != nil {
			return fmt.Sprint(left.Expires)
		}
		return "removed"
	}
	for _, c := range []struct {
		user          string
		now, period   int64
		renew, expire string
	}{
		{"owner", 10, -1, "110", "removed"},
		{"owner", 10, 0, "110", "10"},
		{"renewer", 10, 5, "15", "15"},
		{"renewer", 10, math.MaxInt64, "110", "150"},
		{"owner", 100, 100, "150", "150"},
		{"owner", 101, 5, "error 66", "error 66"},
		{"owner", 101, -1, "error 66", "removed"},
		{"requester", 10, -1, "error 63", "error 63"},
		{"other", 101, 5, "error 66", "error 63"},
	} {
		by := TokenCaller{Principal: "User:" + c.user, Now: c.now}
		renew := outcome(testIssuer.Renew(img, &kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC, RenewTimeMillis: c.period}, by))
		expire := outcome(testIssuer.Expire(img, &kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: c.period}, by))
		if renew != c.renew || expire != c.expire {
			t.Errorf("%+v: renew %s, expire %s", c, renew, expire)
		}
	}
	rekeyed := TokenIssuer{Key: meta.Secret("new")}
	got := outcome(rekeyed.Renew(img, &kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC}, TokenCaller{Principal: "User:owner"}))
	if got != "error 62" {
		t.Errorf("with another key: %s", got)
	}
	if records, _ := RemoveExpiredTokens(img, steady.At(time.UnixMilli(100))); len(records) > 0 {
		t.Error("a valid token is removed")
	}
	if records, more := RemoveExpiredTokens(img, steady.At(time.UnixMilli(101))); more || with(t, img, records...).TokenBytes() != 0 {
		t.Error("an expired token is left")
	}
}
