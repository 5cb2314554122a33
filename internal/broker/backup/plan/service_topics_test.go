// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config/servicetopic"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/testing/assert"
)

func TestRestoreStartsNoConnectorUnasked(t *testing.T) {
	t.Parallel()
	target := Target{
		Image: meta.Empty(), Services: servicetopic.List{Workers: []string{"named-here"}},
		Retention: func(string, map[string]string) int64 { return -1 },
	}
	const data = "mm2-offsets.a.internal g-java-history-shop billing-java-status"
	const workers = "named-there g-java-configs g-java-offsets g-java-status named-here"

	// The topics of the Java workers have the role that release 0.4 gave them.
	roles, p := map[string]Role{"named-there": Connect, "mm2-offsets.a.internal": Connect}, &Point{}
	for name := range strings.FieldsSeq(data + " " + workers) {
		p.Topics = append(p.Topics, Topic{Name: name, Role: roles[name]})
	}

	for withConnect, want := range map[bool]string{false: data, true: data + " " + workers} {
		_, topics, err := Restore(p, backupapi.Selection{All: true, Connect: withConnect}, target)
		var names []string
		for _, topic := range topics {
			names = append(names, topic.Name)
		}
		assert.Result(t, "the restored topics", strings.Join(names, " "), err, want)
	}
}

func TestAllSourceOffsetsAreReadFirst(t *testing.T) {
	t.Parallel()
	roles := map[string]Role{
		"g-java-configs": Connect, "g-java-offsets": Connect, "connect-offsets": Connect, "mm2-offsets.a.internal": Connect,
		"g-java-history-shop": Ordinary, "orders": Ordinary, "_schemas": Schemas,
	}
	var records []meta.Record
	for name := range roles {
		records = append(records, meta.TopicRecord{Name: name, ID: meta.UUID{byte(len(records) + 1)}})
	}

	img := imageOf(t, meta.Empty(), records...)
	for name, want := range roles {
		assert.Equal(t, "the role of "+name, RoleOf(name, img, servicetopic.List{}), want)
	}
}
