// SPDX-License-Identifier: Apache-2.0

package java

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/javahash"
	"gregor/internal/client"
)

func TestJavaSplit(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"0,": "0", ",": "", "": "''", ",0": "'' 0", "0,,1,,": "0 '' 1"} {
		var got []string
		for _, w := range Split(text, ",") {
			if w == "" {
				w = "''"
			}
			got = append(got, w)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: %q, want %s", text, got, want)
		}
	}
}

// The order in which Kafka's tool listed these groups.
func TestHashOrder(t *testing.T) {
	t.Parallel()
	want := []string{
		"console-consumer-10034", "console-consumer-5030", "console-consumer-26815",
		"g1", "console-consumer-70888", "console-consumer-78007",
	}
	got := javahash.Order(slices.Sorted(slices.Values(want)), 16, javahash.String)
	if !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
	if h := PartitionHash("t1", 0); h != 4606 {
		t.Errorf("hash of t1-0 is %d", h)
	}
}

func TestJavaNumbers(t *testing.T) {
	t.Parallel()
	for f, want := range map[float64]string{
		0: "0.0", 10: "10.0", 4.37956204379562: "4.37956204379562", 1e7: "1.0E7",
		1234567890: "1.23456789E9", 0.0005: "5.0E-4", 0.001: "0.001",
	} {
		if got := Float(f, 64); got != want {
			t.Errorf("%g: got %s, want %s", f, got, want)
		}
	}
}

func TestExceptionText(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{
		"org.apache.kafka.common.errors.GroupIdNotFoundException: The group id does not exist.":    kerr.GroupIDNotFound,
		"org.apache.kafka.common.errors.TopicExistsException: Topic 't1' already exists.":          &client.Error{Err: kerr.TopicAlreadyExists, Text: "Topic 't1' already exists."},
		"org.apache.kafka.common.errors.GroupNotEmptyException: " + kerr.NonEmptyGroup.Description: kerr.NonEmptyGroup,
	} {
		if got := ExceptionText(err); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
