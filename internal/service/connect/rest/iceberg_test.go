// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/security/acl"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

// lakeSink has a table for each topic but "empty", in the place that its setting lake names. It is never started.
type lakeSink struct {
	connect.Planner
	tablesink.Sink
}

func (lakeSink) Open(context.Context, connect.Config, connect.Task) (connect.SinkTask, error) {
	return nil, errors.ErrUnsupported
}

func (lakeSink) ServedName(c connect.Config, topic string) (tablesink.Name, bool) {
	return tablesink.Name{Namespace: c["namespace"], Table: topic}, c.Has("namespace")
}

func (lakeSink) LoadTable(_ context.Context, c connect.Config, topic string) (tablesink.Metadata, error) {
	switch topic {
	case "empty":
		return tablesink.Metadata{}, tablesink.ErrNoTable
	case "broken":
		return tablesink.Metadata{}, errors.New("/private/path is away")
	}
	return tablesink.Metadata{Location: c["lake"] + "/" + topic, Content: []byte(`{"format-version":2}`)}, nil
}

func TestCatalogOfTables(t *testing.T) {
	a := newAPI(t)
	for name, config := range map[string]connect.Config{
		"shop":    {"topics": "orders,salaries,empty,broken,twice", "namespace": "shop", "lake": "a"},
		"second":  {"topics": "twice", "namespace": "shop", "lake": "b"},
		"hidden":  {"topics": "salaries", "namespace": "staff"},
		"foreign": {"topics": "orders"},
	} {
		assert.NoError(t, a.Herder.Create(t.Context(), name, config.With("connector.class", "lake"), store.Stopped, owner.Owner{}))
	}
	for user, topics := range map[string]string{"mallory": "orders,empty,unclaimed", "analyst": "own"} {
		config := connect.Config{"connector.class": "lake", "topics": topics, "namespace": "shop", "lake": user}
		assert.NoError(t, a.Herder.Create(t.Context(), user+"s", config, store.Stopped, owner.Owner{Principal: "User:" + user}))
	}
	var entries []acl.Entry
	allow := func(user string, op acl.Operation, resource acl.ResourceType, names ...string) {
		for _, name := range names {
			entries = append(entries, acl.Entry{
				Principal: "User:" + user, Host: "*", Permission: acl.Allow, Operation: op,
				Resource: resource, Pattern: acl.Literal, Name: name,
			})
		}
	}
	allow("analyst", acl.Read, acl.Topic, "orders", "empty", "broken", "twice", "unclaimed", "own")
	allow("analyst", acl.Describe, acl.Topic, "salaries")
	allow("admin", acl.Alter, acl.Cluster, acl.ClusterName)
	a.cluster.node.rules = acl.NewRules(slices.Values(entries), acl.Options{})

	const tables = " /iceberg/v1/namespaces/shop/tables"
	for _, c := range []struct{ user, request, want string }{
		{"analyst", "GET /iceberg/v1/config?warehouse=any", `200 {"defaults":{},"endpoints":\["GET /v1/{prefix}/namespaces"`},
		{"analyst", "GET /iceberg/v1/namespaces", `200 {"namespaces":\[\["shop"\]\]}`},
		{"analyst", "GET /iceberg/v1/namespaces?parent=shop", `200 {"namespaces":\[\]}`},
		{"analyst", "HEAD /iceberg/v1/namespaces/shop", `204$`},
		{"analyst", "GET /iceberg/v1/namespaces/staff", `404 .*NoSuchNamespaceException`},
		{"analyst", "GET" + tables, `200 {"identifiers":\[{[^}]*"broken"},{"namespace":\["shop"\],"name":"orders"},{[^}]*"own"},{[^}]*"twice"}\]}`},
		{"analyst", "GET" + tables + "/orders", `200 {"metadata-location":"a/orders","metadata":{"format-version":2},"config":{}}`},
		{"analyst", "GET" + tables + "/salaries", `404 .*NoSuchTableException`},
		{"analyst", "HEAD" + tables + "/empty", `404`},
		{"analyst", "GET" + tables + "/broken", `503 .*the worker's log`},
		{"analyst", "GET" + tables + "/twice", `409 .*table.namespace`},
		{"analyst", "GET" + tables + "/unclaimed", `404 .*/iceberg/connectors/NAME`},
		{"analyst", "GET" + tables + "/own", `200 {"metadata-location":"analyst/own"`},
		{"analyst", "GET /iceberg/connectors/mallorys/v1/config", `200 `},
		{"analyst", "GET /iceberg/connectors/mallorys/v1/namespaces/shop/tables/orders", `200 {"metadata-location":"mallory/orders"`},
		{"analyst", "GET /iceberg/connectors/second/v1/namespaces/shop/tables/twice", `200 {"metadata-location":"b/twice"`},
		{"analyst", "GET /iceberg/connectors/shop/v1/namespaces/shop/tables/salaries", `404 .*NoSuchTableException`},
		{"analyst", "GET /iceberg/connectors/absent/v1/namespaces", `200 {"namespaces":\[\]}`},
		{"analyst", "POST" + tables + "/orders {}", `403 .*read-only`},
		{"analyst", "DELETE" + tables + "/orders", `403 .*read-only`},
		{"analyst", "GET /iceberg/v2/config", `404 {"error"`},
		{"admin", "GET /iceberg/v1/namespaces", `200 {"namespaces":\[\]}`},
		{"admin", "GET" + tables + "/orders", `404 `},
	} {
		got := a.call(c.user, c.request)
		wantMatch(t, c.user+": "+c.request, got, c.want)
		if strings.Contains(got, "/private") {
			t.Errorf("%s shows a connector's path: %s", c.request, got)
		}
	}

	a.cluster.err = errors.New("no brokers")
	wantMatch(t, "without permissions to check", a.call("analyst", "GET"+tables+"/orders"), "503 ")
}
