// SPDX-License-Identifier: Apache-2.0

package drawn

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestEverySettingHasExamplesOrAReason(t *testing.T) {
	all := New(0, Options{}).values
	checkTable(t, config.Brokers, brokerReasons, func(p config.Property) bool { return all[p.Name] != nil })

	followsBroker := func(p config.Property) bool { return len(p.From) > 0 }
	checkTable(t, config.Topics, topicReasons, followsBroker)
	checkTable(t, config.Groups, groupReasons, followsBroker)

	for name := range all {
		if config.Brokers.Lookup(name) == nil {
			t.Errorf("%s has examples, but is no broker setting", name)
		}
	}
}

func checkTable(t *testing.T, table *config.Table, reasons []reason, isCovered func(config.Property) bool) {
	t.Helper()
	why := map[string]string{}
	for _, r := range reasons {
		for _, pattern := range r.names {
			matches := slices.DeleteFunc(table.Names(), func(name string) bool { return !assert.Must(path.Match(pattern, name)) })
			if len(matches) == 0 {
				t.Errorf("%s has a reason, but is no setting", pattern)
			}
			for _, name := range matches {
				why[name] = r.why
			}
		}
	}

	for _, p := range table.All() {
		switch {
		case p.Standing != config.Honoured:
		case !isCovered(p) && why[p.Name] == "":
			t.Errorf("%s needs values in examples.go, or a reason in reasons_test.go", p.Name)
		case isCovered(p) && why[p.Name] != "":
			t.Errorf("%s needs no reason, but has one: %s", p.Name, why[p.Name])
		}
	}
}

func TestBrokersAcceptEveryExampleInDrawnCombinations(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(100) {
		source := New(seed, Options{})
		properties := source.Properties()
		settings, err := config.Load(config.Options{SingleNode: true, Overrides: properties})
		if err != nil {
			t.Fatalf("%v: %v", properties, err)
		}
		for _, property := range properties {
			seen[property] = true
		}

		assert.NoError(t, settings.ValidateBroker(newValues(source.BrokerChange()), seed%2 == 0))
		for name, value := range newValues(source.TopicChange()) {
			_, err := config.Topics.Lookup(name).Parse(value)
			assert.NoError(t, err)
		}
	}

	for name, values := range New(0, Options{}).values {
		for _, value := range values {
			if !seen[name+"="+value] {
				t.Errorf("%s=%s was never drawn", name, value)
			}
		}
	}
}

func newValues(c Change) map[string]string {
	maps.DeleteFunc(c, func(_, value string) bool { return value == Unset })
	return c
}

func TestASeedRepeatsItsDrawsWithOneSettingLess(t *testing.T) {
	a, b := New(7, Options{}), New(7, Options{Fixed: []string{"group.max.size"}})
	isLeftOut := func(property string) bool { return strings.HasPrefix(property, "group.max.size=") }
	assert.Equal(t, "properties", slices.DeleteFunc(a.Properties(), isLeftOut), b.Properties())
	assert.Equal(t, "change of a broker", a.BrokerChange(), b.BrokerChange())
	assert.Equal(t, "change of a topic", a.TopicChange(), b.TopicChange())
}

func TestOptionsLeaveSettingsOut(t *testing.T) {
	all := drawnNames(Options{})
	some := drawnNames(Options{KeepExpiry: true, Fixed: []string{"log.cleaner.threads=1", "log.preallocate"}})
	for _, name := range []string{"log.cleaner.threads", "preallocate", "log.retention.ms", "retention.ms", "offsets.retention.minutes"} {
		assert.Equal(t, name+" is drawn without options", all[name], true)
		assert.Equal(t, name+" is drawn with options", some[name], false)
	}
	assert.Equal(t, "segment.bytes is drawn with options", some["segment.bytes"], true)
}

func drawnNames(options Options) map[string]bool {
	names, source := map[string]bool{}, New(0, options)
	for range 50 {
		for _, property := range source.Properties() {
			name, _, _ := strings.Cut(property, "=")
			names[name] = true
		}
		for _, change := range []Change{source.BrokerChange(), source.TopicChange()} {
			for name := range change {
				names[name] = true
			}
		}
	}
	return names
}
