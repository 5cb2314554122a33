// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/base/release"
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
	versions := []connect.Behaviour{connect.Unversioned, release.Behaviour03, release.Behaviour04}
	for settings, want := range map[string]string{
		"proxy.host=p schema.registry.proxy.host=p": "dropped dropped refused",
		"generalized.sum.type.support=true":         "dropped dropped kept",
		"use.schema.guid=a":                         "refused refused refused",
		"basic.auth.credentials.source=URL":         "kept kept kept",
		"rule.executors=encrypt":                    "refused refused refused",
	} {
		var got []string
		for _, b := range versions {
			adapted, without := Adapt(avroConverter(), properties(settings).WithBehaviour(b))
			_, err := avroConverter().Configure(adapted)
			switch {
			case err != nil:
				got = append(got, "refused")
			case len(without) > 0:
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

func TestKeptSettingsAreOnlyDefaults(t *testing.T) {
	for _, c := range [][3]string{
		{"csv-source", "", "map[gregor.csv.strict.titles:false]"},
		{"csv-source", "gregor.csv.strict.titles=true", "map[gregor.csv.strict.titles:true]"},
		{"csv-source", "gregor.behaviour=0.4", "map[gregor.behaviour:0.4]"},
		{"activemq-source", "gregor.behaviour=0.4", "map[gregor.behaviour:0.4 jms.subscription.durable:false]"},
		{"activemq-source", "gregor.behaviour=0.12", "map[gregor.behaviour:0.12]"},
		{"mirror-checkpoint", "groups.blacklist= topics.blacklist=a", "map[topics.blacklist:a]"},
	} {
		if got, _ := Adapt(connect.Plugin{Name: c[0]}, properties(c[1])); fmt.Sprint(got) != c[2] {
			t.Errorf("%s with %q: %v, want %s", c[0], c[1], got, c[2])
		}
	}
}

func TestTheFirstRecordedVersionCounts(t *testing.T) {
	for name, c := range map[string]struct{ config, record, taskStatus, want string }{
		"from Java":          {want: "0.3"},
		"only in a status":   {taskStatus: "0.2", want: "0.2"},
		"unknown":            {taskStatus: Unknown, want: Unknown},
		"saved":              {record: "0.4", taskStatus: "0.2", want: "0.4"},
		"the owner's choice": {config: "gregor.behaviour=0.3", record: "0.2", want: "0.3"},
	} {
		statuses := store.StatusSnapshot{Jobs: map[plan.Job]store.Status{{Connector: "c", Task: 0}: {Behaviour: c.taskStatus}}}
		configs := store.Snapshot{Connectors: map[string]store.Connector{
			"c": {Config: properties(c.config), Behaviour: c.record, Tasks: make([]map[string]string, 1)},
		}}
		if got := Label(Of(configs, statuses, "c")); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
