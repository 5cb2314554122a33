// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/diagnose"
	"gregor/internal/testing/assert"
)

// A new route is covered without a new case.
func TestEveryRouteRefusesThoseWithoutTheRight(t *testing.T) {
	a := newAPI(t)
	values := strings.NewReplacer("{name}", "theirs", "{task}", "0", "{plugin}", "idle", "{logger}", "root")
	for pattern, handlers := range a.routes() {
		for method := range handlers {
			request := method + " " + values.Replace(pattern) + "/ {}"
			var refused []string
			if pattern != "/health" {
				refused = append(refused, "stranger")
			}
			if method != "GET" {
				refused = append(refused, "viewer")
			}
			if strings.Contains(pattern, "{name}") || strings.HasPrefix(pattern, "/admin/") {
				refused = append(refused, "team")
			}

			for _, user := range refused {
				wantMatch(t, request+" by "+user, a.call(user, request), "403 .*User:"+user+" needs")
			}
		}
	}
}

func TestRightsToSingleConnectors(t *testing.T) {
	for _, c := range []struct{ user, request, want string }{
		{"team", "GET /connectors", `200 \["mine"\]$`},
		{"team", "GET /connectors?expand=status", `200 {"mine":{"status":.*"type":"source"}}}$`},
		{"team", "GET " + ProgressPath, `200 \[{"name":"mine"[^\]]*\][^\]]*\]$`},
		{"team", creation("other"), `403 .*or on the connector other`},
		{"team", `PUT /connector-plugins/idle/config/validate {"name":"theirs"}`, `403 .*or on the connector theirs`},
		{"team", "POST /connectors/mine/tasks []", `403 `},
		{"team", "PUT /connectors/mine/fence", `403 `},
		{"team", "DELETE /connectors/mine", `204$`},

		{"team", "GET /connectors/mine/config", `200 .*"pin":"s3cret"`},
		{"viewer", "GET /connectors/mine/config", `200 .*"pin":"\[hidden\]"`},
		{"viewer", "GET /connectors/mine", `200 .*"pin":"\[hidden\]"`},
		{"viewer", "GET /connectors?expand=info", `200 .*"pin":"\[hidden\]".*"pin":"\[hidden\]"`},
	} {
		wantMatch(t, c.request+" by "+c.user, newAPI(t).call(c.user, c.request), c.want)
	}
}

func TestOnlyARightOnTheClusterShowsTheCausesOfWorkers(t *testing.T) {
	a := newAPI(t)
	a.Herder.SetJavaCauses([]diagnose.Cause{diagnose.SharedNameCause("theirs")})
	wantMatch(t, "a right on the cluster", a.call("viewer", "GET "+CausesPath), `200 \[{"kind":"connector_name_shared"`)
	wantMatch(t, "a right on one connector", a.call("team", "GET "+CausesPath), `200 \[\]$`)
}

func TestRightsThatCannotBeChecked(t *testing.T) {
	a := newAPI(t)
	a.cluster.err = errors.New("no broker")
	wantMatch(t, "a request without brokers", a.call("admin", "GET /connectors"), `503 .*cannot be checked: no broker`)

	a.cluster.err = nil
	a.Env.Node = nil
	wantMatch(t, "a right by name where nobody logs in", a.call("team", "GET /connectors/mine"), `403 .*single connectors do not count here`)
}

func TestWhatIsAudited(t *testing.T) {
	for _, c := range []struct{ user, request, want string }{
		{"admin", "GET /connectors/mine", ""},
		{"team", "GET /connectors/theirs/", "403 GET /connectors/{name} theirs"},
		{"admin", `PATCH /connectors/mine/config {"topic":"u","pin":null}`, "200 PATCH /connectors/{name}/config mine topic, pin"},
		{"admin", creation("mine"), "409 POST /connectors mine connector.class, topic"},
		{"admin", "PUT /connector-plugins/idle/config/validate {}", ""},
		{"admin", `PUT /admin/loggers/root {"level":"WARN"}`, "200 PUT /admin/loggers/{logger} kafka-cluster root"},
	} {
		a := newAPI(t)
		a.call(c.user, c.request)
		assert.Equal(t, "the record of "+c.request, strings.Join(a.cluster.node.audited, "\n"), c.want)
	}
}
