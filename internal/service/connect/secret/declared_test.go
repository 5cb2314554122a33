// SPDX-License-Identifier: Apache-2.0

package secret

import (
	"maps"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

const canary = "CANARY-1234"

var someSettings = []connect.Setting{
	{Name: "topics"}, {Name: "url"}, {Name: "routing.key"}, {Name: "seed", Type: connect.SettingPassword},
	{Name: "old.access.key", Ignored: true}, {Name: "old.flavour", Ignored: true},
	{Name: "driver.*"}, {Name: "set.*", Type: connect.SettingString}, {Name: "send.*", Type: connect.SettingPassword},
}

func TestWhatIsHidden(t *testing.T) {
	const nowhere, inViews, everywhere = "nowhere", "in views", "everywhere"
	for name, want := range map[string]string{
		"url": nowhere, "routing.key": nowhere, "set.key": nowhere, "old.flavour": nowhere, "driver.region": nowhere,
		"consumer.override.client.id": nowhere, "topic.creation.default.cleanup.policy": nowhere, "a.ssl.keystore.location": nowhere,
		"of.tomorrow": inViews,
		"seed":        everywhere, "send.name": everywhere, "driver.of.tomorrow": everywhere, "old.access.key": everywhere,
		"set.password": everywhere, "apiKey": everywhere, "producer.override.ssl.keystore.certificate.chain": everywhere,
	} {
		c := connect.Config{name: canary}
		_, set, _ := Resolve(c, nil, someSettings, connect.Access{})

		got := map[[2]string]string{{canary, canary}: nowhere, {hidden, canary}: inViews, {hidden, hidden}: everywhere}
		assert.Equal(t, name+" is hidden", got[[2]string{Shown(c, someSettings)[name], set.Hide(canary)}], want)
	}
}

func TestKeysOfAJavaPlugin(t *testing.T) {
	settings := append(Foreign([]connect.Setting{
		{Name: "iceberg.tables", Type: connect.SettingList}, {Name: "private.key", Type: connect.SettingString},
	}), Unlisted)
	open := connect.Config{"iceberg.tables": "db.orders", "iceberg.catalog.type": "hadoop", "iceberg.catalog.token": "${env:TOKEN}"}
	assert.Equal(t, "what is no secret", Shown(open, settings), map[string]string(open))

	for name, value := range map[string]string{
		"iceberg.catalog.s3.secret-access-key": canary, "iceberg.hadoop.fs.s3a.secret.key": canary, "iceberg.catalog.s3.sse.key": canary,
		"iceberg.catalog.adls.auth.shared-key.account.key": canary, "iceberg.catalog.credential": "client:" + canary,
		"iceberg.catalog.header.Authorization": "Bearer " + canary, "iceberg.catalog.header.X-User": canary,
		"iceberg.catalog.adls.sas-token.warehouse": canary, "iceberg.catalog.of-tomorrow": canary, "private.key": canary,
	} {
		c := open.With(name, value)
		_, set, _ := Resolve(c, nil, settings, connect.Access{})
		assert.Equal(t, name, Shown(c, settings)[name], hidden)
		assert.Equal(t, name+" in a trace", set.Hide("hadoop refuses "+canary+" for db.orders"), "hadoop refuses [hidden] for db.orders")
	}
}

func TestAShortPasswordIsNotShown(t *testing.T) {
	assert.Equal(t, "view", Shown(connect.Config{"seed": "42"}, someSettings)["seed"], hidden)
}

func TestAGuessHidesNoTopic(t *testing.T) {
	c := connect.Config{"topics": "a, customers", "driver.source": "customers"}
	_, set, _ := Resolve(c, nil, someSettings, connect.Access{})
	assert.Equal(t, "trace", set.Hide("cannot read customers"), "cannot read customers")
	assert.Equal(t, "view", Shown(c, someSettings)["topics"], "a, customers")
}

func TestViewOfATask(t *testing.T) {
	c := connect.Config{"seed": canary, "of.tomorrow": "x"}
	task := connect.Config{"seed": canary, "of.tomorrow": "x", "copy": "is " + canary, "assigned": "1,2", "derived.key": "y"}
	assert.Equal(t, "view", ShownOfTask(task, c, someSettings, Of([]string{canary}).Hide), map[string]string{
		"seed": hidden, "of.tomorrow": hidden, "copy": "is " + hidden, "assigned": "1,2", "derived.key": hidden,
	})
}

func TestSendingBackKeepsSecrets(t *testing.T) {
	stored := connect.Config{"seed": canary, "url": "https://me:s3cret@old/", "of.tomorrow": "x", "set.a": "1"}
	shown := connect.Config(Shown(stored, someSettings))

	for _, c := range []struct{ name, sent, want string }{
		{"topics", "new", "new"}, {"seed", "new", "new"}, {"seed", " [hidden] ", canary}, {"url", hidden, stored["url"]},
		{"set.a", hidden, hidden}, {"set.b", hidden, hidden}, {"url", "https://me:[hidden]@new/", ""}, {"seed", "[hidden]2", ""},
	} {
		got, err := KeepStored(shown.With(c.name, c.sent), stored, someSettings)
		if c.want == "" && (err == nil || !strings.Contains(err.Error(), "in place of [hidden]")) {
			t.Errorf("%s=%s gives %v, want a refusal", c.name, c.sent, err)
		}
		if want := stored.With(c.name, c.want); c.want != "" && !maps.Equal(got, want) {
			t.Errorf("%s=%s stores %v (%v), want %v", c.name, c.sent, got, err, want)
		}
	}
}

func TestDeclareAsksOnceForAClass(t *testing.T) {
	c := connect.Config{"connector.class": "A", "value.converter": "B", "transforms": "x,y", "transforms.x.type": "B"}
	calls := 0
	got := map[string]bool{}
	for _, s := range Declare(c, func(class string) []connect.Setting { calls++; return []connect.Setting{{Name: class}} }) {
		got[s.Name] = true
	}
	assert.Equal(t, "settings", got, map[string]bool{"A": true, "value.converter.B": true, "transforms.x.B": true})
	assert.Equal(t, "calls", calls, 2)
}
