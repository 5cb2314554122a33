// SPDX-License-Identifier: Apache-2.0

package expect

import (
	"iter"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

func headersOf(text string) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for header := range strings.FieldsSeq(text) {
			name, value, _ := strings.Cut(header, "=")
			if !yield([]byte(name), []byte(value)) {
				return
			}
		}
	}
}

func TestConditionsAreRead(t *testing.T) {
	longest := Group{strings.Repeat("x", MaxGroupID), 1}
	for text, want := range map[string]Condition{
		"gregor.expect=0":                       {},
		"a=b gregor.expect=none":                {Offset: None},
		"gregor.expect=9223372036854775807":     {Offset: 1<<63 - 1},
		"gregor.together=a/b/2 gregor.expect=4": {4, Group{"a/b", 2}},

		"gregor.expect=4 gregor.together=" + string(longest.Format()): {4, longest},
	} {
		if got, found, err := FromHeaders(headersOf(text)); got != want || !found || err != nil {
			t.Errorf("%s: %v, %v, %v; want %v", text, got, found, err, want)
		}
	}

	if _, found, err := FromHeaders(headersOf("gregor.expected=1")); found || err != nil {
		t.Errorf("another header: %v, %v; want no condition", found, err)
	}
	for name, want := range map[string]bool{Header: true, TogetherHeader: true, "gregor.expected": false} {
		assert.Equal(t, name, IsHeader([]byte(name)), want)
	}
}

func TestMalformedConditionsAreRefusedBriefly(t *testing.T) {
	cases := []string{"gregor.expect=1 gregor.expect=1", "gregor.together=a/1", "gregor.expect=1 gregor.together=a/1 gregor.together=a/1"}
	for _, value := range []string{"", "-1", "+1", "None", "1.0", "0x1", "9223372036854775808", "\x00\x29", strings.Repeat("9", 9999)} {
		cases = append(cases, "gregor.expect="+value+" gregor.together=a/1")
	}
	for _, value := range []string{"", "2", "/2", "a/", "a/0", "a/-1", "a/2147483648", strings.Repeat("x", MaxGroupID+1) + "/1"} {
		cases = append(cases, "gregor.together="+value+" gregor.expect=1")
	}

	for _, text := range cases {
		if _, found, err := FromHeaders(headersOf(text)); !found || err == nil || len(err.Error()) > 200 {
			t.Errorf("%.60q: %v, %v; want a short error", text, found, err)
		}
	}
}

func TestTheTextOfAConflictStays(t *testing.T) {
	for text, conflict := range map[string]Conflict{
		"the condition gregor.expect=none does not hold: the key's last offset is 0": {None, 0},
		"the condition gregor.expect=4 does not hold: the key's last offset is none": {4, None},
		"the condition gregor.expect=4 does not hold":                                {4, Unknown},
	} {
		assert.Equal(t, "text", conflict.Error(), text)
		if got, ok := ParseConflict("record 3: " + text); !ok || got != conflict {
			t.Errorf("%s: %#v, %v; want %#v", text, got, ok, conflict)
		}
	}
	if _, ok := ParseConflict("The given update version was invalid."); ok {
		t.Error("another message is read as a conflict")
	}
}

func TestKeysHaveThePartitionOfKafkasProducer(t *testing.T) {
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic("t")
	key := []byte{}
	for n := 1; n < 300; n++ {
		assert.Equal(t, "partition", int(Partition(key, int32(n+6))), partitioner.Partition(&kgo.Record{Key: key}, n+6))
		key = append(key, byte(n*37))
	}
}
