// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func TestRefusalsBeforeAChildIsAsked(t *testing.T) {
	for _, c := range []struct {
		what, name       string
		config, settings connect.Config
		want             string
	}{
		{"no name", "", nil, nil, "400 A Java connector needs a name"},
		{"a slash", "a/b", nil, nil, "400 A Java connector needs a name"},
		{"a percent sign", "a%b", nil, nil, "400 A Java connector needs a name"},
		{"a space at the end", "a ", nil, nil, "400 A Java connector needs a name"},
		{"a line break", "a\nb", nil, nil, "400 A connector name has"},
		{"a property of built-in connectors", "c", connect.Config{"gregor.restart": "never"}, nil, "400 gregor.restart has no effect"},
		{"a worker that forbids Java", "c", nil, connect.Config{allowSetting: "false"}, "403 This worker accepts no Java connectors"},
		{"a worker that limits paths", "c", nil, connect.Config{"gregor.connect.paths": "/data"}, "cannot limit Java code"},
		{"a worker that is open to all", "c", nil, connect.Config{allowSetting: "auto"}, "without a login"},
		{"no plug-in", "c", nil, connect.Config{allowSetting: "true"}, "400 No worker has a Java plug-in"},
	} {
		r := newLeader(t)
		r.options.OpenToAll = func() bool { return true }
		r.settings = c.settings.With(dirSetting, t.TempDir())

		_, err := r.Save(t.Context(), Change{Name: c.name, Config: c.config})
		assert.Result(t, c.what, "", withStatus(err), "error: "+c.want)
		assert.Equal(t, "the claims after "+c.what, len(r.herder.Snapshot().Java.Claims), 0)
	}
}

func TestConvertersGetJavaClasses(t *testing.T) {
	for _, c := range []struct {
		what             string
		config, settings connect.Config
		want             string
	}{
		{"none", connect.Config{}, nil, "map[]"},
		{"a short name", connect.Config{"value.converter": "JsonConverter"}, nil, "map[value.converter:" + jsonConverter + " value.converter.replace.null.with.default:false]"},
		{"a reference", connect.Config{"value.converter": "${env:C}"}, nil, "map[value.converter:${env:C}]"},
		{"an installed class", connect.Config{"key.converter": "acme.Converter"}, nil, "map[key.converter:acme.Converter]"},
		{"a missing class", connect.Config{"key.converter": "acme.Other"}, nil, "error: acme.Other is not installed"},
		{"Avro without its plug-in", connect.Config{"value.converter": "avro"}, nil, "error: Run gregor connect install avro"},
		{"settings of the default", connect.Config{"key.converter.schemas.enable": "true"}, nil, "map[key.converter:" + jsonConverter + " key.converter.replace.null.with.default:false key.converter.schemas.enable:true]"},
		{"settings of the worker's", connect.Config{"key.converter.a": "1"}, connect.Config{"key.converter": "string"}, "error: must name its key.converter too"},
		{"settings for headers", connect.Config{"header.converter.a": "1"}, nil, "error: must name its header.converter too"},
	} {
		r := newLeader(t)
		r.settings = c.settings
		err := r.nameConverters(c.config, classes{{Class: "acme.Converter", Type: "converter"}})
		assert.Result(t, c.what, fmt.Sprint(map[string]string(c.config)), err, c.want)
	}
}

func TestOnlyNewlyListedTopicsAreCreated(t *testing.T) {
	sink := connect.Config{"topics": "a, b"}
	for what, c := range map[string]struct {
		settings, earlier, sent connect.Config
		want                    string
	}{
		"a new sink":      {nil, nil, sink, "[a b]"},
		"another topic":   {nil, connect.Config{"topics": "a"}, sink, "[b]"},
		"another setting": {nil, sink, sink.With("tasks.max", "2"), "[]"},
		"another cluster": {nil, nil, sink.With("consumer.override.bootstrap.servers", "other:9092"), "[]"},
		"a prohibition":   {connect.Config{"consumer.allow.auto.create.topics": "false"}, nil, sink, "[]"},
	} {
		assert.Equal(t, what, fmt.Sprint(topicsToCreate(c.settings, c.earlier, c.sent)), c.want)
	}
}
