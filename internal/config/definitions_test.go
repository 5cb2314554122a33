// SPDX-License-Identifier: Apache-2.0

// Goal: every property of Kafka 4.4 is in the tables with Kafka's type, default,
// importance and way of being changed, and nothing else but Gregor's own is.
// Method: testdata/kafka-4.4-definitions.txt holds what Kafka's classes define;
// Settings.java there writes it.
package config

import (
	"os"
	"strings"
	"testing"
)

// resources are the tables by the names that the files under testdata use.
var resources = map[string]*Table{"broker": Brokers, "topic": Topics, "group": Groups, "client-metrics": ClientMetrics}

func TestDefinesWhatKafkaDefines(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/kafka-4.4-definitions.txt")
	if err != nil {
		t.Fatal(err)
	}
	theirs := map[string]bool{}
	for line := range strings.Lines(string(data)) {
		columns := strings.Split(strings.TrimRight(line, "\r\n"), "\t")
		if len(columns) != 7 {
			t.Fatalf("malformed: %q", line)
		}
		what, name := columns[0], columns[1]
		theirs[what+" "+name] = true
		p := resources[what].Lookup(name)
		if p == nil {
			t.Errorf("%s: there is no property %s", what, name)
			continue
		}
		value, internal := `"`+p.Default+`"`, ""
		if p.Null {
			value = "null"
		}
		if other, on := otherDefaults[name]; on {
			value = `"` + other.kafka + `"`
		}
		if p.Listing == Undocumented {
			internal = "internal"
		}
		ours := strings.Join([]string{what, name, p.Type.String(), value, p.Importance.String(), p.Mode.String(), internal}, "\t")
		if kafkas := strings.Join(columns, "\t"); ours != kafkas {
			t.Errorf("Kafka %s\nours  %s", kafkas, ours)
		}
	}
	for what, table := range resources {
		for _, name := range table.Names() {
			vendor, _, _ := strings.Cut(name, ".")
			if !theirs[what+" "+name] && vendor != "gregor" && vendor != "confluent" && vendor != "redpanda" &&
				!table.Lookup(name).Undefined {
				t.Errorf("%s: Kafka does not have %s", what, name)
			}
		}
	}
}
