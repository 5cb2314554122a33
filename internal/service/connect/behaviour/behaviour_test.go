// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/catalog"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
)

func properties(text string) connect.Config {
	c := connect.Config{}
	for setting := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(setting, "=")
		c[name] = value
	}
	return c
}

func avroConverter() connect.Plugin {
	return catalog.Select(convert.Plugins(convert.Options{}), "Avro")
}

func TestPropertiesThatEachVersionDisregards(t *testing.T) {
	versions := []connect.Behaviour{connect.Behaviour02, connect.Unversioned, connect.Behaviour03, connect.Behaviour04}
	for settings, want := range map[string]string{
		"proxy.host=p schema.registry.proxy.host=p": "dropped dropped refused refused",
		"generalized.sum.type.support=true":         "dropped dropped kept kept",
		"use.schema.guid=a":                         "dropped refused refused refused",
		"allow.optional.map.keys=true":              "dropped kept kept kept",
		"basic.auth.credentials.source=URL":         "kept kept kept kept",
		"rule.executors=encrypt":                    "refused refused refused refused",
	} {
		var got []string
		for _, b := range versions {
			adapted, without := Adapt(avroConverter(), properties(settings).WithBehaviour(b))
			_, err := avroConverter().Configure(adapted)
			switch {
			case err != nil:
				got = append(got, "refused")
			case len(without.Names()) > 0:
				got = append(got, "dropped")
			default:
				got = append(got, "kept")
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s under %q: %s, want %s", settings, versions, got, want)
		}
	}
}

func TestDefaultsOf02(t *testing.T) {
	for _, c := range [][4]string{
		{"s3-sink", "gregor.behaviour=0.2", "gregor.parquet.time", "time"},
		{"s3-sink", "gregor.behaviour=0.2 gregor.parquet.time=millis", "gregor.parquet.time", "millis"},
		{"s3-sink", "", "gregor.parquet.time", ""},
		{"rabbitmq-sink", "gregor.behaviour=0.2", "gregor.unroutable", "reject"},
	} {
		if got, _ := Adapt(connect.Plugin{Name: c[0]}, properties(c[1])); got[c[2]] != c[3] {
			t.Errorf("%s with %q: %s=%s, want %q", c[0], c[1], c[2], got[c[2]], c[3])
		}
	}
}

func TestEvidenceDecides(t *testing.T) {
	for name, c := range map[string]struct {
		config, neighbour, stored, carried string
		versions                           []string
		level, supported                   int16
		custom                             bool
		want                               string
	}{
		"no status":          {level: 4, want: Unknown},
		"0.2 from source":    {versions: []string{"dev"}, level: 4, want: "0.2"},
		"archive of 0.2":     {versions: []string{"0.2.0"}, level: 2, want: "0.2"},
		"0.3":                {versions: []string{"0.2.0"}, level: 4, want: "0.3"},
		"0.3, not finalized": {versions: []string{"0.2.0"}, level: 2, supported: 4, want: "0.3"},
		"0.4 has registered": {versions: []string{"0.2.0"}, level: 2, supported: 5, want: "0.2"},
		"0.3 after 0.2":      {versions: []string{"dev", "0.2.0"}, level: 2, want: "0.3"},
		"beside a new class": {versions: []string{"0.2.0"}, level: 2, neighbour: "connector.class=csv-source", want: "0.3"},
		"brokers of Kafka":   {versions: []string{"0.2.0"}, want: Unknown},
		"own program":        {versions: []string{"dev"}, custom: true, want: Unknown},
		"an owner":           {config: "gregor.owner={}", want: "0.3"},
		"Java":               {versions: []string{"10.8.0"}, config: "use.schema.guid=a", want: "0.3"},
		"failed under 0.3":   {versions: []string{"0.2.0"}, level: 4, config: "use.schema.guid=a", want: "0.2"},
		"second start":       {versions: []string{"0.4.0"}, level: 4, carried: "0.2", want: "0.2"},
		"saved":              {versions: []string{"dev"}, stored: "0.4", want: "0.4"},
		"the owner's choice": {config: "gregor.behaviour=0.3", stored: "0.2", want: "0.3"},
	} {
		statuses := store.NewStatuses(slog.New(slog.DiscardHandler))
		for _, version := range c.versions {
			s := store.Status{State: store.Running, Version: version, Behaviour: c.carried}
			statuses.Apply([]store.Record{s.Record(plan.ConnectorJob("c"))})
		}
		e := Evidence{Statuses: statuses.Load(), Level: c.level, Supported: c.supported, CustomProgram: c.custom}
		e.Configs.Connectors = map[string]store.Connector{
			"c": {Config: properties(c.config), Behaviour: c.stored}, "d": {Config: properties(c.neighbour)},
		}
		e.Disregarded = func(c connect.Config) Disregarded {
			_, without := Adapt(avroConverter(), c)
			return without
		}

		if got := Label(e.Of("c")); got != c.want || (e.IsUpgraded("c") && c.carried+c.stored == "") {
			t.Errorf("%s: %s, upgraded: %v; want %s", name, got, e.IsUpgraded("c"), c.want)
		}
	}
}

func TestChanges(t *testing.T) {
	for _, c := range [][3]string{
		{"sql-source", "gregor.behaviour=0.3 connection.url=jdbc:mysql://a?useSSL=true", "without TLS] [the check of"},
		{"sql-source", "gregor.behaviour=0.3 mode=timestamp", "[] []"},
		{"sql-source", "gregor.behaviour=0.2 mode=timestamp", "late rows"},
		{"rabbitmq-sink", "gregor.behaviour=0.2 rabbitmq.topic.queue.map={}", "takes effect] [messages"},
		{"file-sink", "gregor.behaviour=0.2 value.converter.rule.executors=e", "not encrypted"},
		{"file-sink", "gregor.behaviour=0.2 file=${file:a:b}", "the server itself"},
		{"file-sink", "gregor.behaviour=0.2", "[] []"},
	} {
		p := connect.Plugin{Name: c[0]}
		if got := fmt.Sprint(Changes(p, properties(c[1])), Ambiguities(p, properties(c[1]))); !strings.Contains(got, c[2]) {
			t.Errorf("%s with %s: %s, want %q", c[0], c[1], got, c[2])
		}
	}
}
