// SPDX-License-Identifier: Apache-2.0

package principal

import (
	"strings"
	"testing"
)

func mapKerberos(rules, principal string) (string, error) {
	r, err := ParseKerberosRules(strings.Split(rules, ","))
	if err != nil {
		return "", err
	}
	name, realm, _ := strings.Cut(principal, "@")
	return r.Map(strings.Split(name, "/"), realm, "HOME")
}

func TestKerberosRules(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ rules, principal, want, refusal string }{
		{"DEFAULT", "ann@HOME", "ann", ""},
		{"DEFAULT", "kafka/host@HOME", "kafka", ""},
		{"DEFAULT", "ann@home", "", "no rule"},
		{"DEFAULT", "a/b/c@HOME", "", "neither"},
		{"DEFAULT", "ann@AWAY@HOME", "", "neither"},
		{"RULE:[1:$1@$0](.*@AWAY)s/@.*//,DEFAULT", "ann@AWAY", "ann", ""},
		{"RULE:[1:$1@$0](.*@AWAY)s/@.*//,DEFAULT", "ann@AWAY.TOO", "", "no rule"},
		{"RULE:[1:x],RULE:[2:$2-$1]", "kafka/$1@AWAY", "$1-kafka", ""},
		{"RULE:[1:$1]s/n/m/", "ann@HOME", "amn", ""},
		{"RULE:[1:$1]s/n/m/g/U", "ann@HOME", "AMM", ""},
		{`RULE:[1:$1](App\..*)s/App\.(.*)/$1//L`, "App.Billing@HOME", "billing", ""},
		{"RULE:[1:$1]/L", "ANN@HOME", "ann", ""},
		{"RULE:[1:$1@$0],DEFAULT", "ann@HOME", "", "contains / or @"},
		{"RULE:[1:$1]s/.*//", "ann@HOME", "", "is empty"},
		{"RULE:[1:$2]", "ann@HOME", "", "$2 is not one of"},
		{"RULE:[1:$1]([)", "ann@HOME", "", "invalid"},
		{"RULE:[1:$1]/X", "ann@HOME", "", "invalid"},
		{"default", "ann@HOME", "", "invalid"},
	} {
		got, err := mapKerberos(c.rules, c.principal)
		if got != c.want || (err == nil) != (c.refusal == "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func FuzzKerberosRules(f *testing.F) {
	f.Add("RULE:[2:$1@$0](.*@AWAY)s/(.)@.*/$1/g/L,DEFAULT", "kafka/host@AWAY")
	f.Fuzz(func(t *testing.T, rules, principal string) {
		if name, err := mapKerberos(rules, principal); err == nil && (name == "" || strings.ContainsAny(name, "/@")) {
			t.Fatalf("%q", name)
		}
	})
}
