// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/kafka/java"
)

func parseProducerPerf(t *testing.T, args ...string) (*java.Arguments, *java.Namespace) {
	t.Helper()
	a := producerPerfArguments()
	ns, err := a.Parse(io.Discard, append([]string{"--topic", "t", "--num-records", "5", "--throughput", "1"}, args...))
	if err != nil {
		t.Fatalf("%q: %v, want them accepted", args, err)
	}
	return a, ns
}

func TestPayloadFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ content, delimiter, want string }{
		{"a\nb\n", `\n`, `["a" "b"] <nil>`},
		{"a\nb;c", ";", `["a\nb" "c"] <nil>`},
		{"", `\n`, "[] File does not exist or empty file provided."},
	} {
		path := filepath.Join(t.TempDir(), "payloads")
		if err := os.WriteFile(path, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, ns := parseProducerPerf(t, "--payload-file", path, "--payload-delimiter", c.delimiter)
		payloads, err := readPayloads(&Env{Out: io.Discard}, ns)
		if got := fmt.Sprintf("%q %v", payloads, err); got != c.want {
			t.Errorf("payloads and error of %q = %s, want %s", c.content, got, c.want)
		}
	}
}

func TestRecordKeys(t *testing.T) {
	t.Parallel()
	keyOf, err := recordKeys(parseProducerPerf(t, "--record-size", "1", "--key-distribution", "range", "--record-key-range", "3"))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"0", "1", "2", "0"} {
		if got := string(keyOf(int64(i), nil)); got != want {
			t.Errorf("key of record %d = %q, want %q", i, got, want)
		}
	}
	for line, want := range map[string]string{
		"--key-distribution range --record-key-range 0": "should be greater than zero",
		"--key-distribution random":                     "--record-key-range is required",
		"--record-key-range 3":                          "--key-distribution must be",
	} {
		_, err := recordKeys(parseProducerPerf(t, strings.Fields("--record-size 1 "+line)...))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want an error with %q", line, err, want)
		}
	}
}

func TestCheckProducerPerf(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--warmup-records 5":                             "strictly fewer",
		"--warmup-records 4":                             "At least one of --bootstrap-server",
		"--command-property a=b --producer-props a=b":    "--producer-props cannot be specified together",
		"--command-config a --producer.config a":         "--producer.config cannot be specified together",
		"--command-config a --transaction-duration-ms 0": "--transaction-duration-ms should be greater",
		"--command-config a --reporting-interval 0":      "--reporting-interval should be greater",
	} {
		err := checkProducerPerf(parseProducerPerf(t, strings.Fields("--record-size 1 "+line)...))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want an error with %q", line, err, want)
		}
	}
}
