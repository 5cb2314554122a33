// SPDX-License-Identifier: Apache-2.0

// Goal: the reference page of tools is true. Method: it is what the tables print,
// and the tables have every script of Kafka's bin directory. Package cli compares
// the page with the program's help.
package kafka

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestReferencePageIsCurrent(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	if err := PrintReference(&b); err != nil {
		t.Fatal(err)
	}
	have, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "reference", "tools.md"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(bytes.ReplaceAll(have, []byte("\r\n"), []byte("\n")), b.Bytes()) {
		t.Error("docs/reference/tools.md is not current: go generate ./internal/cli/kafka")
	}
}

// testdata/kafka-4.4-bin.txt lists Kafka's bin/*.sh, without .sh.
func TestEveryToolOfKafkaIsNamedOnce(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/kafka-4.4-bin.txt")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, x := range Tools() {
		names = append(names, x.Name)
	}
	for _, x := range MissingTools() {
		names = append(names, x.Name)
		if x.Instead == "" {
			t.Errorf("%s is left out, and nothing says what to use instead", x.Name)
		}
	}
	slices.Sort(names)
	if kafkas := strings.Fields(string(data)); !slices.Equal(names, kafkas) {
		t.Errorf("named are\n%q\nKafka has\n%q", names, kafkas)
	}
}
