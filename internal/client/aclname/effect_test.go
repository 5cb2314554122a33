// SPDX-License-Identifier: Apache-2.0

package aclname

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// expect compares a mistake with "", "doubt: WORDS" or "certain: WORDS".
func expect(t *testing.T, name string, got Mistake, want string) {
	t.Helper()
	degree, words, _ := strings.Cut(want, ": ")
	if (got.Text == "") != (want == "") || got.Certain != (degree == "certain") || !strings.Contains(got.Text, words) {
		t.Errorf("%q: got %+v, want %q", name, got, want)
	}
}

func TestPrincipalsThatNoClientHas(t *testing.T) {
	for name, want := range map[string]string{
		"ann": "", "*": "", "User:ann": "", "Group:finance": "", "Role:billing": "", "CN=a b,O=c": "", "User:spiffe://shop/web": "",

		"system:serviceaccount:shop:web": "certain: write User:system:serviceaccount:shop:web",
		"spiffe://shop/web":              "certain: write User:spiffe://shop/web",
		"arn:aws:iam::1:role/a":          "certain: write User:arn:",
		"CN=host:9092":                   "certain: write User:CN=host:9092",
		":ann":                           "certain: write User::ann",
		"user:ann":                       "certain: write User:ann",
		"GROUP:finance":                  "certain: write Group:finance",
		"Group:":                         "certain: has no name",
		"<default>":                      "certain: is for quotas",
		"Service:billing":                "certain: custom principal builder",
		"SPIFFE:spiffe://shop":           "certain: custom principal builder",
		"oidc:ann":                       "certain: write User:oidc:ann",

		"shop-*":    "doubt: no wildcard",
		"Group:*":   "doubt: no wildcard",
		"User: ann": "doubt: spaces",
		"CN=a, O=b": "doubt: subject",
		"/O=b/CN=a": "doubt: subject",
		"CN = a":    "doubt: subject",
	} {
		expect(t, name, CheckPrincipal(Principal(name)), want)
	}
}

func TestResourcesThatCannotExist(t *testing.T) {
	const topic, user = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeUser
	for _, c := range []struct {
		kind       kmsg.ACLResourceType
		name, want string
	}{
		{topic, "*", ""}, {topic, "orders*", ""}, {topic, ".*", ""}, {kmsg.ACLResourceTypeGroup, "a,b", ""}, {user, "User:ann", ""},
		{topic, "a,b", "certain: no topic's name"}, {topic, "^shop.*", "certain: no topic's name"}, {user, "ann", "doubt: write User:ann"},
	} {
		expect(t, c.name, CheckResource(Resource(c.kind, c.name)), c.want)
	}
}

func TestQuotasForNobody(t *testing.T) {
	for _, c := range []struct{ user, client, want string }{
		{"ann", "app", ""}, {"", "app", ""}, {"system:serviceaccount:shop:web", "", ""},
		{"*", "", "certain: write DEFAULT"}, {"User:*", "", "certain: write DEFAULT"}, {"User:ann", "", "certain: write ann"},
		{"<default>", "", "certain: write DEFAULT"},
		{"Group:finance", "", "doubt: have no quotas"}, {"shop-*", "", "doubt: no wildcard"}, {"ann", "*", "doubt: no wildcard"},
	} {
		expect(t, c.user+"/"+c.client, CheckQuota(c.user, c.client, "DEFAULT"), c.want)
	}
}
