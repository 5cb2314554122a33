// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/broker/access/audit"
)

func init() {
	routeExamples["access"] = func(*fixture) []routeExample {
		const entry = `{"principal":"carol","resource":"topic","name":"orders","operations":["read"]}`
		return []routeExample{
			{"user/save", `{"name":"carol","password":"secret"}`, ""}, {"acl/add", entry, ""}, {"quota/set", `{"entity":{"user":"carol"},"quota":"producer_byte_rate","value":"1000"}`, ""},
			{"users", `{}`, ""}, {"acls", `{}`, ""}, {"roles", `{}`, ""}, {"quotas", `{}`, ""}, {"quotas/throttled", `{}`, ""}, {"acl/why", entry, ""}, {"topic/access", `{"topic":"orders"}`, ""},
			{"acl/remove", `{"key":"\"User:carol\" \"orders\" \"*\" 2 3 3 3"}`, ""}, {"user/delete", `{"name":"carol"}`, "carol"},
		}
	}
	routeExamples["audit"] = func(f *fixture) []routeExample {
		f.broker.Topic("audit", 1)
		f.console.settings.Settings["audit.topic"] = "audit"
		return []routeExample{{"audit/topic", `{}`, ""}, {"audit", `{}`, ""}}
	}
}

func TestAccessIsChangedAndAudited(t *testing.T) {
	t.Parallel()
	f := startSecured(t, brokertest.Override("gregor.audit.topic=audit"))
	v := f.logIn("admin").withChanges()
	const question = `{"principal":" carol ","resource":"transactional-id","name":"pay-1","operations":["write"]}`
	v.call("user/save?apply", `{"name":"carol","password":"first"}`)
	v.expect(http.StatusBadRequest, "user/save?apply", `{"name":"carol","password":"other"}`, "exists already")
	v.call("user/save?apply", `{"name":"carol","password":"second","exists":true}`)
	f.visit().call("login", `{"user":"carol","password":"second"}`)
	v.call("acl/why", question, `"allowed":false`, `"grantable":true`)
	v.expect(http.StatusBadRequest, "acl/add", strings.Replace(question, "write", "read", 1), "only supports")
	v.call("acl/add?apply", `{"principal":"Role:payer","resource":"transactional-id","name":"pay-*","operations":["write"]}`, "write --transactional-id 'pay-*'")
	v.call("acl/add?apply", `{"principal":"carol","resource":"user","name":"Role:payer","operations":["all"]}`, "role assign payer")
	v.await("acl/why", question, `"allowed":true`, "Role:payer")
	v.call("roles", `{}`, `"holders":["User:carol"]`, `"grants":1`)

	const quota = `{"entity":{"user":"carol","client-id":null},"quota":"producer_byte_rate","value":%q}`
	v.expect(http.StatusBadRequest, "quota/set", fmt.Sprintf(quota, "NaN"))
	v.call("quota/set?apply", fmt.Sprintf(quota, "1000"))
	v.await("quotas", `{}`, "user carol, each client-id", `"client-id":null`)
	v.call("quota/set?apply", fmt.Sprintf(quota, ""))
	v.await("quotas", `{}`, `"total":0`)
	v.await("audit", `{"outcome":"succeeded"}`, "AlterClientQuotas", "User:admin")
}

func TestRefusedChangeIsAudited(t *testing.T) {
	t.Parallel()
	f := startSecured(t, brokertest.Override("gregor.audit.topic=audit"))
	carol := f.logIn("carol").withChanges()
	carol.expect(http.StatusForbidden, "topic/create", `{"topic":"planned"}`, "needs the right CREATE")
	carol.expect(http.StatusForbidden, "topic/create?apply", `{"topic":"attempted"}`, "needs the right CREATE")
	if rows := f.logIn("admin").await("audit", `{"outcome":"denied"}`, "topic/create", "attempted", "User:carol"); strings.Contains(rows, "planned") {
		t.Errorf("a plan was audited: %s", rows)
	}
}

func TestAuditFoldsOnlyRefusals(t *testing.T) {
	event := func(id string, outcome audit.Outcome) audit.Record {
		return audit.Record{ID: id, Count: 2, Event: audit.Event{Action: audit.Action{Outcome: outcome}}}
	}
	rows := foldAudit([]audit.Record{event("a", audit.Denied), event("a", audit.Denied), event("b", audit.Succeeded), event("c", audit.Denied), event("d", audit.Succeeded)})
	if len(rows) != 3 || rows[0].Count != 4 {
		t.Errorf("got %+v, want 3 rows, the first with 4 refusals", rows)
	}
}
