// SPDX-License-Identifier: Apache-2.0

package oauth

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"gregor/internal/security/sasl/oauth/oauthtest"
	"gregor/internal/testing/assert"
)

func TestTokenWithoutItsGroupsIsRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		groupsClaim string
		changes     claims
		want        string
	}{
		{"groups", claims{"_claim_names": claims{"groups": "src1"}}, "has left the claim groups out"},
		{"groups", claims{"hasgroups": true}, "has left the claim groups out"},
		{"realm.roles", claims{"_claim_names": claims{"realm": "src1"}}, "has left the claim realm.roles out"},
		{"roles", claims{"_claim_names": claims{"groups": "src1"}, "hasgroups": true}, ""},
		{"", claims{"_claim_names": claims{"groups": "src1"}}, ""},
		{"groups", claims{"_claim_names": []any{}, "hasgroups": []any{}}, ""},
	} {
		v := validation("")
		v.GroupsClaim = c.groupsClaim
		_, _, err := checkClaims(oauthtest.Claims(c.changes), &v, time.Now())
		wantError(t, c, err, c.want)
	}
}

func TestKeysWithOddMembers(t *testing.T) {
	t.Parallel()
	issuer := oauthtest.New(t)
	for name, c := range map[string]struct {
		change func(key claims)
		want   string
	}{
		"a thumbprint in hex": {func(k claims) { k["x5t#S256"] = strings.Repeat("ab", 43) }, ""},
		"a short thumbprint":  {func(k claims) { k["x5t"] = "AA" }, ""},
		"a bad chain":         {func(k claims) { k["x5c"] = []any{"-"} }, ""},
		"a bad URL":           {func(k claims) { k["x5u"] = ":" }, ""},
		"padding":             {func(k claims) { k["x"] = k["x"].(string) + "=" }, ""},
		"another use":         {func(k claims) { k["use"] = "enc" }, `the provider lists it, but its use is "enc"`},
		"another curve":       {func(k claims) { k["crv"] = "Ed448" }, "the provider lists it, but it is no public key"},
	} {
		var set struct{ Keys []claims }
		wantError(t, name, json.Unmarshal(issuer.KeySet(), &set), "")
		c.change(set.Keys[0])
		keys := assert.Must(parseKeys(assert.Must(json.Marshal(set))))
		_, err := keys.verify(issuer.Token(nil))
		wantError(t, name, err, c.want)
		if err := keys.checkUsable(); (err == nil) != (c.want == "") {
			t.Errorf("%s: the key set as a whole: %v", name, err)
		}
	}
	if got := withLength([]byte{0, 0, 7}, 2); string(got) != "\x00\x07" {
		t.Errorf("a coordinate of two bytes is %x, want 0007", got)
	}
}
