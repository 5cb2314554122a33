// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
	"gregor/internal/client/aclname"
	"gregor/internal/client/admin"
	"gregor/internal/testing/assert"
)

func read(text string) manifest.File { return assert.Must(manifest.Read(strings.NewReader(text))) }

func sampleState() State {
	inherited := map[string]string{"cleanup.policy": "delete", "retention.ms": "604800000", "retention.bytes": "-1"}
	topic := func(name, value string) Topic {
		return Topic{Partitions: 3, Replicas: 2, Own: map[string]string{name: value}, Inherited: inherited}
	}
	access := read("{roles: [{name: r, acls: [{topic: t, allow: read}]}], users: [{name: ann, roles: r}]}")
	return State{
		Topics: map[string]Topic{
			"moving": topic("leader.replication.throttled.replicas", "*"), "forever": topic("retention.ms", "-1"),
			"short": topic("retention.ms", "1000"), "table": topic("cleanup.policy", "compact"), "small": topic("retention.bytes", "1"),
			"tiered": topic("remote.storage.enable", "true"),
		},
		Brokers: []map[string]string{{"log.retention.hours": "168", "log.cleanup.policy": "delete"}},
		ACLs:    assert.Must(New(access, State{})).AddACLs,
		Quotas:  read("quotas: [{ip: '0::1', limits: {connection_creation_rate: 1}}, {user: a, limits: {request_percentage: 1}}]").Quotas,
	}
}

func summary(p Plan) string {
	var lines []string
	for _, c := range p.Changes {
		if c.LosesData {
			lines = append(lines, "loss")
		} else {
			lines = append(lines, c.Action+" "+strings.Join(c.Details, ", "))
		}
	}
	return strings.Join(lines, "; ")
}

func TestChanges(t *testing.T) {
	for _, c := range [][2]string{
		{"{}", ""},
		{"topics: [{name: moving}, {name: gone, absent: true}]", ""},
		{"topics: [{name: new, partitions: 2}]", "create + partitions: 2, replicas: default"},
		{"topics: [{name: short}]", "change - retention.ms: 1s"},
		{"topics: [{name: short, config: {retention.ms: -1}}]", "change ~ retention.ms: 1s -> -1"},
		{"topics: [{name: moving, config: {retention.ms: 7d}}]", "change + retention.ms: 7d"},
		{"topics: [{name: table, config: {cleanup.policy: compact, retention.ms: 1d}}]", "change + retention.ms: 1d"},
		{"topics: [{name: moving, absent: true}]", "loss"},
		{"topics: [{name: moving, config: {retention.ms: 6d}}]", "loss"},
		{"topics: [{name: moving, config: {retention.bytes: 1TiB}}]", "loss"},
		{"topics: [{name: moving, config: {cleanup.policy: compact}}]", "loss"},
		{"topics: [{name: forever, config: {retention.ms: 999d}}]", "loss"},
		{"topics: [{name: tiered, config: {remote.storage.enable: false}}]", "loss"},
		{"users: [{name: ann, roles: [r, r]}]", ""},
		{"users: [{name: ann, acls: [{group: g*, deny: read}]}]", "change + deny read on group g*, - role r"},
		{"roles: [{name: r, absent: true}]", "delete - allow read on topic t, - its assignment to User:ann"},
		{"quotas: [{ip: '::1', limits: {connection_creation_rate: 1}}]", ""},
		{"quotas: [{user: a, limits: {producer_byte_rate: 1KiB}}]", "change + producer_byte_rate: 1024, - request_percentage: 1"},
		{"quotas: [{user: a, absent: true}]", "delete - request_percentage: 1"},
	} {
		p, err := New(read(c[0]), sampleState())
		assert.NoError(t, err)
		assert.Equal(t, c[0], summary(p), c[1])
	}
}

func TestRefusals(t *testing.T) {
	for _, c := range [][2]string{
		{"topics: [{name: moving,\n partitions: 2}]", "line 2: topic moving has 3 partitions"},
		{"topics: [{name: moving, replicas: 3}]", "gregor cluster balance --topic moving --replicas 3 --execute"},
		{"topics: [{name: forever}]", "the default may delete records"},
		{"topics: [{name: table}]", "the default may delete records"},
		{"topics: [{name: tiered}]", "the default may delete records"},
		{"topics: [{name: small}]", "the default may delete records"}, // The default is unknown.
		{"topics: [{name: a.b}, {name: a_b}]", "collides"},
		{"topics: [{name: a, config: {cleanup.policy: never}}]", "Invalid value never"},
		{"users: [{name: a, roles: other}]", "there is no role other"},
		{"{users: [{name: ann, roles: r}], roles: [{name: r, absent: true}]}", "there is no role r"},
		{"users: [{name: a, acls: [{group: g, allow: write}]}]", "only supports"},
		{"users: [{name: a, acls: [{group: g, deny: read, hosts: laptop}]}]", "not an IP address"},
	} {
		if _, err := New(read(c[0]), sampleState()); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s: %v, want %q", c[0], err, c[1])
		}
	}
}

func TestPasswordIsSetOnlyIfNeeded(t *testing.T) {
	const sha256, sha512 = "SCRAM-SHA-256", "SCRAM-SHA-512"
	for _, c := range []struct {
		logins Logins
		want   []string
	}{
		{Logins{sha256: true, sha512: true}, nil},
		{Logins{sha512: true}, nil},
		{Logins{sha256: true, sha512: false}, []string{sha512}},
		{Logins{sha256: false}, []string{sha512, sha256}},
		{nil, []string{sha256, sha512}},
	} {
		state := State{
			Users: map[string]admin.User{"User:a": admin.NewUser("a", client.Mechanisms...)}, Logins: map[string]Logins{"User:a": c.logins},
		}

		var got []string
		for _, step := range assert.Must(New(read("users: [{name: a, passwordFile: p}]"), state)).Credentials {
			for _, credential := range step.User.Credentials {
				got = append(got, credential.Mechanism.Name)
			}
		}
		assert.Equal(t, fmt.Sprint(c.logins), got, c.want)
	}
}

func TestDenialsComeFirstAndGoLast(t *testing.T) {
	added := assert.Must(New(read("users: [{name: a, acls: [{topic: '*', allow: read}, {topic: x, deny: read}]}]"), State{})).AddACLs
	assert.Equal(t, "first added", added[0].Permission, kmsg.ACLPermissionTypeDeny)

	removed := assert.Must(New(read("users: [{name: a}]"), State{ACLs: added})).RemoveACLs
	assert.Equal(t, "last removed", removed[1].Permission, kmsg.ACLPermissionTypeDeny)
}

func TestExportKeepsEveryName(t *testing.T) {
	state := sampleState()
	for i, name := range []string{
		"*", "a*", "*a", "null", "~", "<<", "1e3", "a: b #c", "x\ntopics: []", " a ", "“a”", "\x1b[0m", "\u2028", "CN=a,O=b", "Connector:",
		"Connector:*", "Connector:a", "Role:r", "&a", "!a", "2026-01-01",
	} {
		state.Topics[fmt.Sprint(i)] = Topic{Partitions: 1, Own: map[string]string{"gregor.doc": strings.TrimSpace(name)}}
		state.Quotas = append(state.Quotas, manifest.Quota{Entity: manifest.Entity{Client: name}, Limits: state.Quotas[1].Limits})
		for _, resource := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeUser} {
			for _, pattern := range []kmsg.ACLResourcePatternType{kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed} {
				entry := aclname.Binding(name, "User:"+name)
				entry.Type, entry.Pattern = resource, pattern
				state.ACLs = append(state.ACLs, entry)
			}
		}
	}

	file, err := manifest.Read(bytes.NewReader(assert.Must(manifest.Format(state.File()))))
	assert.NoError(t, err)
	assert.Equal(t, "changes in the same cluster", summary(assert.Must(New(file, state))), "")

	copied := assert.Must(New(file, State{}))
	slices.SortFunc(state.ACLs, denialsFirst)
	assert.Equal(t, "ACLs in an empty cluster", copied.AddACLs, state.ACLs)
	assert.Equal(t, "topics and quotas", len(copied.Create)+len(copied.Quotas), len(state.Topics)+len(state.Quotas))
}
