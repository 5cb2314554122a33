// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/convert"
	"gregor/internal/testing/assert"
)

func TestWarningsAboutConverters(t *testing.T) {
	const confluentAvro, ownAvro = "io.confluent.connect.avro.AvroConverter", "gregor.connect.AvroConverter"
	const json, keepsNull, numeric = convert.JSONClass, "replace.null.with.default=false", "decimal.format=NUMERIC"
	advice := regexp.MustCompile(`set value\.converter\.(\S+)$`)

	for _, c := range []struct{ kind, class, setting, want string }{
		{"source", json, "", keepsNull + " " + numeric},
		{"source", json, "schemas.enable=false", keepsNull + " " + numeric},
		{"source", json, "replace.null.with.default=FALSE", numeric},
		{"source", json, "decimal.format=numeric", keepsNull},
		{"source of text", json, "", ""},
		{"sink", json, "", keepsNull},
		{"sink", json, "schemas.enable=false", ""},
		{"sink", confluentAvro, "", "ignore.default.for.nullables=true"},
		{"source", confluentAvro, "ignore.default.for.nullables=true", ""},
		{"source", "io.confluent.connect.json.JsonSchemaConverter", "ignore.default.for.nullables=true", numeric},
		{"source", ownAvro, "", ""},
		{"source", ownAvro, "ignore.default.for.nullables=false", "ignore.default.for.nullables=true"},
		{"source", convert.StringClass, "", ""},
	} {
		name, value, _ := strings.Cut(c.setting, "=")
		typed := c.kind != "source of text"
		conversion := Conversion{
			Class: c.class, Settings: connect.Config{name: value}, IsSink: c.kind == "sink", IsJava: typed, Decimals: typed,
		}

		var advised []string
		for _, warning := range conversion.Warnings() {
			advised = append(advised, advice.FindStringSubmatch(warning)[1])
		}
		assert.Equal(t, fmt.Sprint("the advice for ", c), strings.Join(advised, " "), c.want)
	}
}

func TestWarningsAboutABuiltInConnector(t *testing.T) {
	source := func() connect.Source { return nil }
	rt := assert.Must(NewRuntime(Options{Plugins: []connect.Plugin{
		{Name: "text", Source: source},
		{Name: "changes", Source: source, Settings: []connect.Setting{{Name: decimalMode}}},
	}}))
	defer rt.Close()

	for _, c := range []struct{ class, name, value, want string }{
		{"text", "exactly.once.suport", "required", `^exactly.once.suport is not known and is ignored; did you mean exactly.once.support\?$`},
		{"text", "value.converter.schema.enable", "true", `did you mean value.converter.schemas.enable\?$`},
		{"text", "zzzzzz", "s3cret", `^zzzzzz is not known and is ignored$`},
		{"text", "producer.override.linger.ms", "5", `^$`},
		{"changes", "tasks.max", "1", `^value.converter writes decimals[^\n]*$`},
		{"changes", "value.converter", "AvroConverter", `^$`},
		{"changes", decimalMode, "string", `^$`},
		{"changes", "value.converter.replace.null.with.default", "true", `^value.converter writes decimals[^\n]*$`},
		{"none", "tasks.max", "1", `^$`},
	} {
		got := strings.Join(rt.Warnings(connect.Config{"name": "c", "connector.class": c.class, c.name: c.value}), "\n")
		if !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%s with %s: %q, want %s", c.class, c.name, got, c.want)
		}
	}
}
