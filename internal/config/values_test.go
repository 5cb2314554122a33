// SPDX-License-Identifier: Apache-2.0

// Goal: a value that Kafka 4.4 accepts is accepted, and one that it refuses is
// refused, for every property of brokers, topics, groups and client metrics.
// Method: testdata/kafka-4.4-values.txt holds what Kafka's own validation said
// to values around each property's bounds, its allowed words, duplicates and
// empty ones: as a line of server.properties (broker), as a dynamic setting of
// one broker (dynamic) and of all (default), and on the other resources.
// What an earlier version of Gregor took is warned about at the start, not refused.
// testdata/record writes the file.
package config

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
)

// valuesFile has the settings that the values were combined with.
const valuesFile = `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:39193
listeners=PLAINTEXT://localhost:39192,CONTROLLER://localhost:39193
controller.listener.names=CONTROLLER
log.dirs=/tmp/x
`

// otherwise are the settings where Gregor differs from Kafka's validation.
var otherwise = map[string]string{
	"broker.id=-1":                          "beside node.id it counts as unset, so that the file of a broker with ZooKeeper needs no other change",
	"controller.quorum.voters":              "a node without voters is a cluster of its own",
	"authorizer.class.name":                 "Kafka refuses the class when it loads it",
	"config.providers":                      "providers without a class are refused when the file is read",
	"default.replication.factor":            "Kafka starts and then creates no topic",
	"group.max.session.timeout.ms":          "Kafka starts and then lets no consumer into a group",
	"group.min.session.timeout.ms":          "the same",
	"log.cleaner.io.buffer.load.factor":     "Kafka starts and then compacts nothing",
	"offset.metadata.max.bytes":             "Kafka starts and then refuses all commits with metadata",
	"replica.selector.class":                "Kafka refuses the class when it loads it",
	"remote.log.storage.manager.class.name": "the same",
	"remote.log.storage.system.enable=TRUE": "Kafka fails when it loads the store's plugin",
	"group.consumer.assignors":              "the same, the other way round: no class is loaded here",
	"group.share.assignors":                 "the same",
	"group.streams.assignors":               "the same",
	"socket.receive.buffer.bytes":           "Kafka starts and then accepts no connection",
	"socket.send.buffer.bytes":              "the same",
}

func quoted(t *testing.T, column string) (values []string) {
	t.Helper()
	for column != "" {
		q, err := strconv.QuotedPrefix(column)
		if err != nil {
			t.Fatalf("%s: %v", column, err)
		}
		v, _ := strconv.Unquote(q)
		values, column = append(values, v), strings.TrimPrefix(column[len(q):], " ")
	}
	return values
}

func TestAcceptsWhatKafkaAccepts(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/kafka-4.4-values.txt")
	if err != nil {
		t.Fatal(err)
	}
	file, err := ParseProperties([]byte(valuesFile))
	if err != nil {
		t.Fatal(err)
	}
	s, err := Options{File: "f", Hostname: "box"}.settings(file)
	if err != nil {
		t.Fatal(err)
	}
	tables := map[string]*Table{
		"broker": Brokers, "dynamic": Brokers, "default": Brokers, "topic": Topics, "group": Groups, "client-metrics": ClientMetrics,
	}
	try := map[string]func(name, value string) error{
		"broker": func(name, value string) error {
			s, err := Options{File: "f", Hostname: "box"}.settings(append(file[:len(file):len(file)], Assignment{Key: name, Value: value}))
			if err == nil && len(s.refusedByKafka()) > 0 {
				return errors.New(strings.Join(s.Warnings(), "\n"))
			}
			return err
		},
		"dynamic":        func(name, value string) error { return s.ValidateBroker(map[string]string{name: value}, true) },
		"default":        func(name, value string) error { return s.ValidateBroker(map[string]string{name: value}, false) },
		"topic":          func(name, value string) error { return s.Broker().ValidateTopic(map[string]string{name: value}) },
		"group":          func(name, value string) error { return s.ValidateGroup(map[string]string{name: value}) },
		"client-metrics": func(name, value string) error { return ValidateClientMetrics(map[string]string{name: value}) },
	}
	for line := range strings.Lines(string(data)) {
		columns := strings.Split(strings.TrimRight(line, "\r\n"), "\t")
		if len(columns) != 4 {
			t.Fatalf("malformed: %q", line)
		}
		what, name := columns[0], columns[1]
		p := tables[what].Lookup(name)
		if p == nil {
			t.Errorf("%s: there is no property %s", what, name)
			continue
		}
		if otherwise[name] != "" {
			continue
		}
		for _, v := range quoted(t, columns[2]) {
			if err := try[what](name, v); err != nil && p.Standing != NotBuilt && otherwise[name+"="+v] == "" {
				t.Errorf("%s %s=%q: Kafka accepts it, we say %v", what, name, v, err)
			}
		}
		for _, v := range quoted(t, columns[3]) {
			if err := try[what](name, v); err == nil && otherwise[name+"="+v] == "" {
				t.Errorf("%s %s=%q: Kafka refuses it", what, name, v)
			}
		}
	}
}
