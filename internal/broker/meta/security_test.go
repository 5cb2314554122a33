// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// randomSecurityRecords changes an access control entry, a credential, a token and a quota.
func randomSecurityRecords(rng *rand.Rand) []Record {
	n := rng.IntN(6)
	acl := ACL{2, int8(3 + n%2), fmt.Sprint("t", n), "User:a", "*", int8(n), 3}
	user := ScramUser{fmt.Sprint("u", n), int8(1 + n%2)}
	quota := QuotaRecord{
		QuotaEntity: QuotaEntity{Parts: QuotaUser | QuotaDefaultClient, User: fmt.Sprint(n)},
		Key:         fmt.Sprint("k", rng.IntN(3)),
	}
	if n == 0 {
		quota.QuotaEntity = QuotaEntity{Parts: QuotaClient | QuotaDefaultUser, Client: "c"}
	}
	if rng.IntN(2) == 0 {
		return []Record{RemoveACLRecord{acl}, RemoveScramRecord{user}, RemoveTokenRecord{user.Name}, quota}
	}
	quota.Value = new(rng.Float64())
	token := Token{user.Name, Secret{byte(n)}, "User:a", "User:b", []string{"User:c"}, []string{"g", "h"}, 1, int64(2 + n), 9}
	return []Record{ACLRecord{acl}, TokenRecord{token}, ScramRecord{user, Scram{Secret{1}, Secret{2}, Secret{3, 4}, rng.Int32()}}, quota}
}

func TestSecurityRecords(t *testing.T) {
	t.Parallel()
	entry := ACL{2, 3, "orders", "User:alice", "*", 3, 3}
	alice := QuotaEntity{Parts: QuotaUser, User: "alice"}
	a, d := mustWith(t, Empty(), ACLRecord{entry}, ACLRecord{entry}, ScramRecord{ScramUser{"alice", 1}, Scram{Iterations: 4096}},
		QuotaRecord{alice, "producer_byte_rate", new(10.0)}, QuotaRecord{alice, "request_percentage", new(0.5)})
	if !d.ACLs || !d.Scram || !d.Quotas || d.Empty() {
		t.Errorf("the delta misses something: %+v", d)
	}
	if !slices.Equal(slices.Collect(a.ACLs()), []ACL{entry}) || a.ACLCount() != 1 || !a.HasACL(entry) ||
		a.Scram("alice", 1).Iterations != 4096 || a.Scram("alice", 2) != nil {
		t.Error("the entry or the credential is not there once")
	}
	b, d := mustWith(t, a, QuotaRecord{alice, "producer_byte_rate", nil})
	if d.ACLs || d.Scram || !d.Quotas {
		t.Errorf("%+v", d)
	}
	if want := map[string]float64{"request_percentage": 0.5}; !maps.Equal(b.QuotasOf(alice), want) || len(a.QuotasOf(alice)) != 2 {
		t.Errorf("quotas %v, and %v before", b.QuotasOf(alice), a.QuotasOf(alice))
	}
	c, _ := mustWith(t, b, QuotaRecord{alice, "request_percentage", nil}, RemoveACLRecord{entry}, RemoveScramRecord{ScramUser{"alice", 1}})
	if d := Diff(Empty(), c); !d.Empty() {
		t.Errorf("something is left: %+v", d)
	}
	if d := Diff(Empty(), a); !d.ACLs || !d.Scram || !d.Quotas {
		t.Errorf("a comparison misses something: %+v", d)
	}
}

func TestDecodeRefusesQuotas(t *testing.T) {
	t.Parallel()
	cases := []QuotaRecord{
		{Key: "k"},
		{QuotaEntity{Parts: QuotaUser | QuotaDefaultUser}, "k", nil},
		{QuotaEntity{Parts: QuotaUser}, "k", new(math.NaN())},
		{QuotaEntity{Parts: 64}, "k", nil},
	}
	for _, q := range cases {
		if r, _, err := DecodeRecord(AppendRecord(nil, q)); err == nil {
			t.Errorf("%+v was decoded", r)
		}
	}
}

// TestSecretsAreHidden: no way to print a credential shows its salt or keys.
func TestSecretsAreHidden(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	s := Scram{Secret(secret), Secret(secret), Secret(secret), 4096}
	r := ScramRecord{ScramUser{"alice", 1}, s}
	var logged strings.Builder
	log := slog.New(slog.NewTextHandler(&logged, nil))
	log.Info("a", "credential", s, "record", r, "pointer", &s, "salt", s.Salt)
	log = slog.New(slog.NewJSONHandler(&logged, nil))
	log.Info("a", "credential", s, "record", r, "pointer", &s, "salt", s.Salt)
	asJSON, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	texts := []string{logged.String(), string(asJSON), fmt.Sprintf("%v %v %v %v %v %v", r, &r, s, &s, s.Salt, []Record{r})}
	for _, verb := range []string{"%+v", "%#v", "%x", "%s", "%q", "%d"} {
		texts = append(texts, fmt.Sprintf(verb, r))
	}
	for _, text := range texts {
		cases := []string{
			secret,
			fmt.Sprintf("%x", secret),
			strings.Trim(fmt.Sprintf("%v", []byte(secret)), "[]"),
			fmt.Sprintf("%#v", []byte(secret))[7:30],
			"aHVudGVyMg",
		}
		for _, form := range cases {
			if strings.Contains(text, form) {
				t.Errorf("%s shows %s", text, form)
			}
		}
		if !strings.Contains(text, hidden) {
			t.Errorf("%s does not say that something is hidden", text)
		}
	}
}
