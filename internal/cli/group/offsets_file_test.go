// SPDX-License-Identifier: Apache-2.0

package group

import (
	"strings"
	"testing"
	"unicode/utf16"

	"gregor/internal/testing/assert"
)

func asUTF16(text string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func TestOffsetsFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	const shown = `{"group": "old", "partitions": [{"topic": "orders", "partition": 0, "committed": 40, "end": 90},
		{"topic": "orders", "partition": 1, "committed": 5}, {"topic": "orders", "partition": 2, "committed": -1}]}`
	want := offsets{{Topic: "orders", Partition: 0}: 40, {Topic: "orders", Partition: 1}: 5}
	for name, text := range map[string]string{
		"JSON":                    shown,
		"JSON from PowerShell":    asUTF16(strings.ReplaceAll(shown, "\n", "\r\n")),
		"Kafka's export":          "orders,0,40\norders,1,5\n",
		"an export of two groups": "billing,orders,0,40\nother,orders,0,7\nbilling,orders,1,5",
		"another group's export":  "old,orders,0,40\nold,orders,1,5\n",
		"spaces":                  "orders 0 40\n\n  orders  1  5\n",
		"spaces after commas":     "orders, 0, 40\r\"orders\", \"1\", \"5\"\r",
		"a spreadsheet":           "\ufeffsep=;\r\nOffsets of billing;;\r\n;;\r\nOffset;Topic;Partition;\r\n40;orders;0;\r\n5;orders;1;\r\n;;\r\n",
		"tabs in UTF-16":          asUTF16("TOPIC\tPARTITION\tOFFSET\r\norders\t0\t40\r\norders\t1\t5\r\n"),
		"a comment, a repetition": "# saved on Monday\norders,0,40\norders,1,5\norders,0,40\n",
		"Kafka's description": "\nGROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG\n" +
			"billing orders 0 40 90 50\nbilling orders 1 5 9 4\nbilling orders 2 - 0 -\n",
	} {
		got, err := readOffsetsFile("-", strings.NewReader(text), "billing")
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		assert.Equal(t, name, got.offsets, want)
	}
}

func TestBadOffsetsFiles(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                                           "has no offsets",
		"orders,0\norders,1,5":                       "line 1: expected topic,partition,offset",
		"orders,0,40\norders,1":                      "line 2 does not have the columns",
		"orders,0,40\norders,1,1,234":                "line 2 does not have the columns",
		"orders;0;1.234":                             `line 1: the offset "1.234" is not a whole number`,
		"orders,0,1E+11":                             `the offset "1E+11"`,
		"orders,0,+1":                                `the offset "+1"`,
		"orders,-1,4":                                `the partition "-1"`,
		"topic,partition,offset\n,0,4":               "line 2: the topic is missing",
		"topic,partition,offset\norders,0,":          `line 2: the offset ""`,
		"orders,0,4\norders,0,5":                     "line 2: orders-0 is listed twice",
		"a,orders,0,4\nb,orders,0,5":                 "several groups, but none of billing",
		"billing,orders,0,4\n,orders,1,5":            "line 2: the group is missing",
		`{"partitions": [{"topic": "t", "new": 1}]}`: `entry 1 of partitions has no "committed"`,
		`{"partitions": [`:                           "expected the output of gregor group show --json",
	} {
		if _, err := parseOffsets([]byte(text), "billing"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
