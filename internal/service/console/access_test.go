// SPDX-License-Identifier: Apache-2.0

package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/broker/access/audit"
)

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
	carol.expect(http.StatusForbidden, "topic/create", `{"topic":"planned"}`, "needs the permission CREATE")
	carol.expect(http.StatusForbidden, "topic/create?apply", `{"topic":"attempted"}`, "needs the permission CREATE")
	rows := f.logIn("admin").await("audit", `{"outcome":"denied"}`, "topic/create", "attempted", "User:carol")
	if strings.Contains(rows, "planned") {
		t.Errorf("a plan was audited: %s", rows)
	}
}

func TestAuditFoldsOnlyRefusals(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("gregor.console.audit.topic=audit"))
	f.broker.Topic("audit", 1)
	event := func(id string, outcome audit.Outcome) string {
		text, err := json.Marshal(audit.Record{ID: id, Count: 2, Event: audit.Event{Action: audit.Action{Outcome: outcome}}})
		f.check(err)
		return string(text)
	}
	f.produce("audit", event("a", audit.Denied), event("a", audit.Denied), event("b", audit.Succeeded), "not JSON")
	f.produce("audit", event("c", audit.Denied), event("d", audit.Succeeded))
	v := f.visit()
	v.call("audit", `{}`, `"total":3`)
	v.call("audit", `{"outcome":"denied"}`, `"total":1`, `"count":4`)
}
