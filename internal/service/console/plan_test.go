// SPDX-License-Identifier: Apache-2.0

package console

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/service/registry/registrytest"
)

func TestPlansHaveCommands(t *testing.T) {
	t.Parallel()
	f := startSecured(t, brokertest.Override("gregor.console.registry.url="+registrytest.Start(t)))
	v := f.logIn("admin").withChanges()
	for _, entry := range []string{
		`"resource":"group","name":"pay *","host":"10.0.0.1","operations":["describe-configs"]`, `"resource":"cluster","operations":["alter"]`,
		`"resource":"group","name":"g","operations":["read"]`, `"resource":"group","name":"g","operations":["read"],"deny":true`,
		`"resource":"user","name":"Role:payer","operations":["all"]`, `"resource":"delegation-token","name":"d","operations":["describe"]`,
	} {
		v.call("acl/add?apply", `{"principal":"ann",`+entry+`}`)
	}
	f.grant("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "literal*")
	v.await("acls", `{}`, "literal*")
	v.call("schema/register?apply", `{"subject":"a b","schema":"{\"type\":\"fixed\",\"name\":\"F\",\"size\":1}"}`)
	entry := func(name, host, numbers string) string {
		return fmt.Sprintf(`{"key":%q}`, fmt.Sprintf(`"User:ann" %q %q %s`, name, host, numbers))
	}
	for _, c := range [][3]string{
		{"acl/remove", entry("pay ", "10.0.0.1", "3 4 10 3"), "gregor acl remove User:ann describe-configs --group 'pay *'"},
		{"acl/remove", entry("kafka-cluster", "*", "4 3 7 3"), "gregor acl remove User:ann alter --cluster"},
		{"acl/remove", entry("Role:payer", "*", "7 3 2 3"), "gregor role unassign payer User:ann"},
		{"acl/remove", entry("g", "*", "3 3 3 3"), ""}, // it would also remove the entry that denies
		{"acl/remove", entry("literal*", "*", "2 3 3 3"), ""},
		{"acl/remove", entry("d", "*", "6 3 8 3"), ""},
		{"quota/set", `{"entity":{"user":"o'x {}","client-id":null},"quota":"producer_byte_rate","value":" 1e3 "}`, `gregor quota set --user 'o'\''x {}' --client-defaults producer_byte_rate=1e3`},
		{"quota/set", `{"entity":{"ip":"10.0.0.1"},"quota":"connection_creation_rate"}`, "gregor quota remove --ip 10.0.0.1 connection_creation_rate"},
		{"quota/set", `{"entity":{"user":"ann","client-id":""},"quota":"producer_byte_rate"}`, ""},
		{"quota/set", `{"entity":{"x; y":null},"quota":"producer_byte_rate"}`, ""},
		{"schema/register", `{"subject":"c","schema":"[\"F\"]","references":[{"name":"F","subject":"a b","version":1}]}`, "gregor schema register c FILE --type avro --reference 'F=a b:1'"},
		{"schema/compatibility", `{"subject":"a b","level":"FULL"}`, "gregor schema compatibility 'a b' --set FULL"},
	} {
		var p struct{ Command string }
		f.check(json.Unmarshal([]byte(v.call(c[0], c[1])), &p))
		if p.Command != c[2] {
			t.Errorf("%s %s: got %q, want %q", c[0], c[1], p.Command, c[2])
		}
	}
}
