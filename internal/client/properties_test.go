// SPDX-License-Identifier: Apache-2.0

package client

import (
	"bytes"
	"cmp"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/span"
)

// Files that Windows saves: a byte-order mark, and values that go on after a
// CRLF line end.
func TestLoadPropsAsWindowsSavesThem(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(path, []byte("\ufeffnode.id=3\r\nlog.dirs=/a,\\\r\n  /b\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := Load(path)
	if err != nil || p["node.id"] != "3" || p["log.dirs"] != "/a,/b" || len(p) != 2 {
		t.Errorf("%q, %v", p, err)
	}
}

func TestClientPropertiesThatAreNotKnown(t *testing.T) {
	t.Parallel()
	var said bytes.Buffer
	p := Properties{
		"bootstrap.servers": "a:1", "acks": "all ", "group.id": "g", "sasl.jaas.config": `x required password="p";`, // all known
		"config.providers.env.class": "x", "schema.registry.url": "http://a",
		"linger.msec": "5", "Client.Id": "c", "specific.avro.reader": "true", "client.rack": `"r"`,
	}.checkNames(&said)
	if p["acks"] != "all" {
		t.Errorf("acks is %q", p["acks"])
	}
	want := []string{
		"The client property Client.Id is not known and has no effect. Did you mean client.id?",
		"The quotes around the client property client.rack are part of its value.",
		"The client property linger.msec is not known and has no effect. Did you mean linger.ms?",
		"The client property specific.avro.reader is not known and has no effect.",
	}
	if got := strings.Split(strings.TrimSpace(said.String()), "\n"); !slices.Equal(got, want) {
		t.Errorf("said:\n%s", said.String())
	}
}

func TestHugeNumbers(t *testing.T) {
	t.Parallel()
	p := Properties{
		"metadata.max.age.ms": "9223372036854775807", "batch.size": "3000000000", "buffer.memory": "3000000000",
		"default.api.timeout.ms": "2147483648",
	}
	if d, err := p.Millis("metadata.max.age.ms", 0); err != nil || d != span.Forever {
		t.Errorf("%v, %v", d, err)
	}
	if n, err := p.Integer("buffer.memory", 0); err != nil || n != 3000000000 {
		t.Errorf("%d, %v", n, err)
	}
	for _, name := range []string{"batch.size", "default.api.timeout.ms"} {
		if n, err := p.Integer(name, 0); err == nil || !strings.Contains(err.Error(), "Not a number of type INT") {
			t.Errorf("%s is %d, %v", name, n, err)
		}
	}
}

// An admin client needs time for one request, and takes it where nothing is said.
func TestAdminTimeouts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		given Properties
		want  string // default.api.timeout.ms; "" is refused
	}{
		{Properties{"default.api.timeout.ms": "29999"}, ""},
		{Properties{"default.api.timeout.ms": "30000"}, "30000"},
		{Properties{"default.api.timeout.ms": "100", "request.timeout.ms": "100"}, "100"},
		{Properties{"default.api.timeout.ms": "70000", "request.timeout.ms": "70001"}, ""},
		{Properties{"request.timeout.ms": "90000"}, "90000"},
		{Properties{"request.timeout.ms": "1000"}, "unset"},
	} {
		c.given["bootstrap.servers"] = "localhost:1"
		_, cl, err := c.given.Admin(io.Discard)
		if (err != nil) != (c.want == "") {
			t.Errorf("%v: %v", c.given, err)
		}
		if err != nil {
			continue
		}
		cl.Close()
		if got := cmp.Or(c.given["default.api.timeout.ms"], "unset"); got != c.want {
			t.Errorf("%v: it is %s, want %s", c.given, got, c.want)
		}
	}
}

// The names of client properties are those of Kafka's clients.
// internal/config/testdata/record writes the file.
func TestKnowsThePropertiesOfKafkasClients(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/kafka-4.4-clients.txt")
	if err != nil {
		t.Fatal(err)
	}
	var names, longs []string
	for line := range strings.Lines(string(data)) {
		name, kind, _ := strings.Cut(strings.TrimSpace(line), "\t")
		names = append(names, name)
		if kind == "long" {
			longs = append(longs, name)
		}
	}
	if !slices.Equal(knownProperties, names) {
		t.Errorf("known are\n%q\nin Kafka\n%q", knownProperties, names)
	}
	if !slices.Equal(longProperties, longs) {
		t.Errorf("of 64 bits are\n%q\nin Kafka\n%q", longProperties, longs)
	}
}
