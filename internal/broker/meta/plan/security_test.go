// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

func creation(change func(*kmsg.CreateACLsRequestCreation)) kmsg.CreateACLsRequestCreation {
	c := kmsg.NewCreateACLsRequestCreation()
	c.ResourceType, c.ResourceName, c.Principal, c.Host = kmsg.ACLResourceTypeTopic, "orders", "User:alice", "*"
	c.Operation, c.PermissionType = kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
	if change != nil {
		change(&c)
	}
	return c
}

func TestSecurityRequestsAreRefused(t *testing.T) {
	t.Parallel()
	_, _, created := CreateACLs(meta.Empty(), kmsg.NewPtrCreateACLsRequest(), Env{})
	_, _, deleted := DeleteACLs(meta.Empty(), kmsg.NewPtrDeleteACLsRequest(), Env{})
	if !errors.Is(created, kerr.SecurityDisabled) || !errors.Is(deleted, kerr.SecurityDisabled) {
		t.Errorf("without an authorizer: %v, %v", created, deleted)
	}
}

func TestCreateACLs(t *testing.T) {
	t.Parallel()
	type c = kmsg.CreateACLsRequestCreation
	for want, change := range map[string]func(*c){
		"":                                   nil,
		"The only valid name for the":        func(c *c) { c.ResourceType = kmsg.ACLResourceTypeCluster },
		"Invalid empty resource name":        func(c *c) { c.ResourceName = "" },
		"Invalid resourceType ANY":           func(c *c) { c.ResourceType = kmsg.ACLResourceTypeAny },
		"Invalid resourceType UNKNOWN":       func(c *c) { c.ResourceType = 9 },
		"Invalid patternType MATCH":          func(c *c) { c.ResourcePatternType = kmsg.ACLResourcePatternTypeMatch },
		"Invalid patternType UNKNOWN":        func(c *c) { c.ResourcePatternType = 5 },
		"Invalid operation ANY":              func(c *c) { c.Operation = kmsg.ACLOperationAny },
		"Invalid operation UNKNOWN":          func(c *c) { c.Operation = 16 },
		"Invalid permissionType UNKNOWN":     func(c *c) { c.PermissionType = 4 },
		"no colon is present":                func(c *c) { c.Principal = "alice" },
		"Host pattern cannot be":             func(c *c) { c.Host = "" },
		"Invalid CIDR notation '10.0.0.0/x'": func(c *c) { c.Host = "10.0.0.0/x" },
	} {
		req := kmsg.NewPtrCreateACLsRequest()
		req.Creations = []c{creation(change)}
		records, resp, err := CreateACLs(meta.Empty(), req, Env{Authorizer: true})
		if err != nil {
			t.Fatal(err)
		}
		r := resp.Results[0]
		if want == "" {
			if r.ErrorCode != 0 || len(records) != 1 {
				t.Errorf("a good entry: %+v, %v", r, records)
			}
			continue
		}
		if r.ErrorCode != kerr.InvalidRequest.Code || !strings.Contains(*r.ErrorMessage, want) || len(records) != 0 {
			t.Errorf("want %q, got %d %v, %v", want, r.ErrorCode, r.ErrorMessage, records)
		}
	}
	// The same entry twice, and again later, is one record.
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []c{creation(nil), creation(nil), creation(func(c *c) { c.Host = "10.0.0.0/8" })}
	records, _, err := CreateACLs(meta.Empty(), req, Env{Authorizer: true})
	if err != nil || len(records) != 2 {
		t.Fatalf("%v, %v", records, err)
	}
	again, resp, err := CreateACLs(with(t, meta.Empty(), records...), req, Env{Authorizer: true})
	if err != nil || len(again) != 0 || resp.Results[2].ErrorCode != 0 {
		t.Errorf("again: %v, %+v, %v", again, resp, err)
	}
}

func TestDeleteACLs(t *testing.T) {
	t.Parallel()
	entry := func(pattern int8, name, principal string) meta.Record {
		return meta.ACLRecord{
			ACL: meta.ACL{Resource: 2, Pattern: pattern, Name: name, Principal: principal, Host: "*", Operation: 3, Permission: 3},
		}
	}
	img := with(t, meta.Empty(),
		entry(3, "orders", "User:a"), entry(4, "or", "User:a"), entry(3, "*", "User:b"), entry(3, "other", "User:b"))
	filter := func(pattern kmsg.ACLResourcePatternType, name, principal *string) kmsg.DeleteACLsRequestFilter {
		f := kmsg.NewDeleteACLsRequestFilter()
		f.ResourceType, f.ResourcePatternType, f.ResourceName, f.Principal = kmsg.ACLResourceTypeTopic, pattern, name, principal
		f.Operation, f.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		return f
	}
	for _, c := range []struct {
		filters []kmsg.DeleteACLsRequestFilter
		want    string
	}{
		{[]kmsg.DeleteACLsRequestFilter{filter(kmsg.ACLResourcePatternTypeMatch, new("orders"), nil)}, "* orders or"},
		{[]kmsg.DeleteACLsRequestFilter{filter(kmsg.ACLResourcePatternTypeAny, nil, new("User:b"))}, "* other"},
		{[]kmsg.DeleteACLsRequestFilter{filter(kmsg.ACLResourcePatternTypePrefixed, nil, nil), filter(kmsg.ACLResourcePatternTypePrefixed, new("or"), nil)}, "or"},
		{[]kmsg.DeleteACLsRequestFilter{filter(kmsg.ACLResourcePatternTypeLiteral, new("or"), nil)}, ""},
		{[]kmsg.DeleteACLsRequestFilter{filter(9, nil, nil)}, ""},
	} {
		req := kmsg.NewPtrDeleteACLsRequest()
		req.Filters = c.filters
		records, resp, err := DeleteACLs(img, req, Env{Authorizer: true})
		if err != nil || len(resp.Results) != len(c.filters) {
			t.Fatalf("%+v, %v", resp, err)
		}
		var got []string
		for _, r := range records {
			got = append(got, r.(meta.RemoveACLRecord).Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("removed %v, want %s", got, c.want)
		}
		for _, r := range resp.Results {
			unknown := c.filters[0].ResourcePatternType == 9
			if unknown != (r.ErrorCode == kerr.InvalidRequest.Code) || (!unknown && len(r.MatchingACLs) != len(records)) {
				t.Errorf("%+v", r)
			}
		}
	}
}

func TestDeleteACLsIsBounded(t *testing.T) {
	t.Parallel()
	var all []meta.Record
	for i := range maxRecords + 1 {
		all = append(all, meta.ACLRecord{
			ACL: meta.ACL{Resource: 2, Pattern: 3, Name: fmt.Sprint(i), Principal: "User:a", Host: "*", Operation: 3, Permission: 3},
		})
	}
	req := kmsg.NewPtrDeleteACLsRequest()
	f := kmsg.NewDeleteACLsRequestFilter()
	f.ResourceType, f.ResourcePatternType, f.Operation, f.PermissionType = 1, 1, 1, 1
	req.Filters = append(req.Filters, f)
	if _, _, err := DeleteACLs(with(t, meta.Empty(), all...), req, Env{Authorizer: true}); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("%v", err)
	}
	records, _, err := DeleteACLs(with(t, meta.Empty(), all[1:]...), req, Env{Authorizer: true})
	if err != nil || len(records) != maxRecords {
		t.Errorf("%d, %v", len(records), err)
	}
}

// TestNewScram: the keys of RFC 7677's example (user "user", password "pencil") confirm its client proof
// and its server signature.
func TestNewScram(t *testing.T) {
	t.Parallel()
	const auth = "n=user,r=rOprNGfwEbeRWgbNEkqO,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096," +
		"c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	salted, err := hex.DecodeString("c4a49510323ab4f952cac1fa99441939e78ea74d6be81ddf7096e87513dc615d")
	if err != nil {
		t.Fatal(err)
	}
	s := NewScram(sha256.New, nil, salted, 4096)
	sign := func(key []byte) []byte {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(auth))
		return h.Sum(nil)
	}
	if got := base64.StdEncoding.EncodeToString(sign(s.ServerKey)); got != "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=" {
		t.Errorf("server signature %s", got)
	}
	proof, err := base64.StdEncoding.DecodeString("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
	if err != nil {
		t.Fatal(err)
	}
	subtle.XORBytes(proof, proof, sign(s.StoredKey))
	if client := sha256.Sum256(proof); !bytes.Equal(client[:], s.StoredKey) {
		t.Errorf("stored key %x", []byte(s.StoredKey))
	}
}

func TestAlterSCRAMCredentials(t *testing.T) {
	t.Parallel()
	img := with(t, meta.Empty(),
		meta.ScramRecord{ScramUser: meta.ScramUser{Name: "old", Mechanism: 1}, Scram: meta.Scram{Iterations: 4096}})
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	remove := func(name string, mechanism int8) {
		req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: name, Mechanism: mechanism})
	}
	upsert := func(name string, mechanism int8, iterations int32, salted string) {
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name:           name,
			Mechanism:      mechanism,
			Iterations:     iterations,
			Salt:           []byte("s"),
			SaltedPassword: []byte(salted),
		})
	}
	remove("old", 1)
	remove("absent", 1)
	remove("old2", 2)
	remove("both", 1)
	upsert("both", 1, 4096, "x")
	upsert("twice", 1, 4096, "x")
	upsert("twice", 2, 4096, "x")
	upsert("", 1, 4096, "x")
	upsert("new", 2, 4096, "x")
	upsert("few", 1, 4095, "x")
	upsert("many", 1, 16385, "x")
	upsert("plain", 3, 4096, "x")
	upsert("empty", 1, 4096, "")
	records, resp := AlterSCRAMCredentials(img, req)
	var got []string
	for _, r := range resp.Results {
		got = append(got, fmt.Sprintf("%s=%d", r.User, r.ErrorCode))
	}
	if want := "old=0 new=0 absent=91 old2=91 both=91 twice=92 =93 few=93 many=93 plain=33 empty=93"; strings.Join(got, " ") != want {
		t.Errorf("got %s, want %s", strings.Join(got, " "), want)
	}
	next := with(t, img, records...)
	if next.Scram("old", 1) != nil || next.Scram("new", 2) == nil || len(next.Scram("new", 2).StoredKey) != 64 || len(records) != 2 {
		t.Errorf("records %v", records)
	}
}

func TestAlterClientQuotas(t *testing.T) {
	t.Parallel()
	type part = kmsg.AlterClientQuotasRequestEntryEntity
	type op = kmsg.AlterClientQuotasRequestEntryOp
	entity := func(parts ...string) (out []part) {
		for _, p := range parts {
			kind, name, named := strings.Cut(p, "=")
			e := part{Type: kind}
			if named {
				e.Name = &name
			}
			out = append(out, e)
		}
		return out
	}
	alice := meta.QuotaEntity{Parts: meta.QuotaUser, User: "alice"}
	img := with(t, meta.Empty(), meta.QuotaRecord{QuotaEntity: alice, Key: "producer_byte_rate", Value: new(10.0)})
	for _, c := range []struct {
		entity []part
		ops    []op
		want   string
		n      int
	}{
		{entity("user=alice"), []op{{Key: "producer_byte_rate", Value: 10}, {Key: "consumer_byte_rate", Value: 5}}, "", 1},
		{entity("user=alice"), []op{{Key: "producer_byte_rate", Remove: true}, {Key: "consumer_byte_rate", Remove: true}}, "", 1},
		{entity("user", "client-id=c"), []op{{Key: "request_percentage", Value: 0.5}}, "", 1},
		{entity("ip=10.0.0.1"), []op{{Key: "connection_creation_rate", Value: 5}}, "", 1},
		{entity(), nil, "Invalid empty client quota entity", 0},
		{entity("user="), nil, "Empty user not supported", 0},
		{entity("group=x"), nil, "Unhandled client quota entity type: group", 0},
		{entity("ip", "user"), nil, "Invalid quota entity combination", 0},
		{entity("ip=host"), nil, "host is not a valid IP", 0},
		{entity("ip"), []op{{Key: "producer_byte_rate", Value: 1}}, "Invalid configuration key producer_byte_rate", 0},
		{entity("user"), []op{{Key: "consumer_byte_rate", Value: 5}, {Key: "producer_byte_rate", Value: 0}}, "must be greater than 0", 0},
		{entity("user"), []op{{Key: "request_percentage", Value: math.NaN()}}, "must be greater than 0", 0},
		{entity("user"), []op{{Key: "producer_byte_rate", Value: 1.5}}, "cannot be a fractional value", 0},
		{entity("ip"), []op{{Key: "connection_creation_rate", Value: 1e10}}, "is too large for an INT", 0},
		{entity("user"), []op{{Key: "producer_byte_rate", Value: 1}, {Key: "producer_byte_rate", Value: 2}}, "Ignoring duplicate entity ClientQuotaEntity(entries={user=null})", 0},
	} {
		req := kmsg.NewPtrAlterClientQuotasRequest()
		req.Entries = []kmsg.AlterClientQuotasRequestEntry{{Entity: c.entity, Ops: c.ops}}
		records, resp, err := AlterClientQuotas(img, req)
		if err != nil {
			t.Fatal(err)
		}
		r := resp.Entries[0]
		if len(records) != c.n || (c.want == "" && r.ErrorCode != 0) ||
			(c.want != "" && (r.ErrorCode != kerr.InvalidRequest.Code || !strings.Contains(*r.ErrorMessage, c.want))) {
			t.Errorf("%v %v: %d %v, %v", c.entity, c.ops, r.ErrorCode, r.ErrorMessage, records)
		}
		req.ValidateOnly = true
		if c.n > 0 {
			if records, _, _ := AlterClientQuotas(img, req); len(records) != 0 {
				t.Errorf("only validated, and %v", records)
			}
		}
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	for range 2 {
		req.Entries = append(req.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: entity("user=a", "client-id=c"),
			Ops:    []op{{Key: "producer_byte_rate", Value: 1}},
		})
	}
	records, resp, err := AlterClientQuotas(img, req)
	if err != nil || len(records) != 0 || len(resp.Entries) != 1 ||
		!slices.Equal(entityTypes(resp.Entries[0].Entity), []string{"client-id", "user"}) {
		t.Errorf("an entity twice: %v, %+v, %v", records, resp, err)
	}
}

func entityTypes(parts []kmsg.AlterClientQuotasResponseEntryEntity) (out []string) {
	for _, p := range parts {
		out = append(out, p.Type)
	}
	return out
}
