// SPDX-License-Identifier: Apache-2.0

package topicowner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestOwners(t *testing.T) {
	t.Parallel()
	registry, workers := []Group{{"schema-registry", "sr", true}}, []Group{{"connect-cluster", "connect", true}}
	others := []Group{{"etl", "connect", true}}
	hosted := []activity.Service{
		{Name: "registry", Group: "schema-registry", Topics: []string{"types"}},
		{Name: "audit", Topics: []string{"trail"}}, {Name: "future", Group: "g", Topics: []string{"later"}},
	}
	applications := []Group{{"shop", "streams", true}, {"shop-eu", "consumer", false}, {"shop-eu-totals", "consumer", true}}
	for _, c := range []struct {
		name, topics string // The first topic is the one that is asked for. Only "table" is compacted.
		groups       []Group
		services     []activity.Service
		want         string
	}{
		{"a registry in a broker", "types", nil, hosted, "registry running schema-registry"},
		{"its earlier topic", "_schemas types", registry, hosted, "registry name"},
		{"a table beside it", "table types", registry, hosted, ""},
		{"the audit log", "trail", nil, hosted, "audit name"},
		{"a service of a later release", "later", nil, hosted, ""},
		{"a separate registry", "_schemas", registry, nil, "registry running schema-registry"},
		{"a separate registry with two candidates", "_schemas new_schemas", registry, nil, "registry name"},
		{"a stopped registry", "_schemas", []Group{{"schema-registry", "sr", false}}, nil, "registry name"},
		{"consumers with a registry's group", "_schemas", []Group{{"schema-registry", "consumer", true}}, nil, "registry name"},
		{"separate workers", "connect-offsets connect-configs", workers, nil, "connect running connect-cluster"},
		{"a table beside them", "table connect-configs", workers, nil, ""},
		{"workers of another group", "connect-configs connect-offsets", others, nil, "connect name"},
		{"topics with the group's name", "etl-status etl-configs etl-offsets", others, nil, "connect running etl"},
		{"the same names without workers", "etl-status etl-configs etl-offsets", nil, nil, ""},
		{"workers with unusual names", "table", others, nil, "connect possible"},
		{"a data topic beside them", "orders table", others, nil, ""},
		{"a similar name", "connect-device-status", nil, nil, ""},
		{"a schema history", "schemahistory.shop", nil, nil, "connect name"},
		{"MirrorMaker", "mm2-offset-syncs.east.internal", nil, nil, "mirrormaker name"},
		{"the longest id that leaves a store", "shop-eu-totals-changelog", applications, nil, "streams name shop-eu"},
		{"an application without a group", "old-totals-repartition", applications, nil, "streams name"},
		{"a user's changelog", "shop-changelog", applications, nil, ""},
	} {
		topics := strings.Fields(c.topics)
		cluster := Cluster{Topics: slices.Sorted(slices.Values(topics)), Groups: c.groups, Services: c.services}
		cluster.Compacted = func(all []string) []string {
			return slices.DeleteFunc(all, func(s string) bool { return s != "table" })
		}

		got := ""
		if o := cluster.Owners(topics[0])[topics[0]]; o != nil {
			got = strings.TrimSpace(fmt.Sprintf("%s %s %s", o.Kind, o.Evidence, o.Group))
		}
		assert.Equal(t, c.name, got, c.want)
	}
	assert.Equal(t, "the owners of a missing topic", len((&Cluster{Services: hosted}).Owners("types")), 0)
}
