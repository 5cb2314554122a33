// SPDX-License-Identifier: Apache-2.0

package verdict

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/expect"
	"gregor/internal/testing/assert"
)

// build makes a batch from records of the form "KEY [EXPECT [TOGETHER]]", separated by commas. A dash leaves a part out.
func build(records string) (body []byte, count int32) {
	b := batch.NewBuilder(batch.None)
	for record := range strings.SplitSeq(records, ",") {
		parts := strings.Fields(record)
		var headers []batch.Header
		for i, value := range parts[1:] {
			if value != "-" {
				headers = append(headers, batch.Header{Key: []string{expect.Header, expect.TogetherHeader}[i], Value: []byte(value)})
			}
		}
		key := []byte(strings.Trim(parts[0], `"`))
		if parts[0] == "-" {
			key = nil
		}
		b.Append(1, key, nil, headers...)
	}
	v := assert.Must(b.Bytes())
	return v.Records(), v.Count()
}

// decide judges a batch in a log with the offsets 3 to 9.
func decide(records string) string {
	last := map[string]int64{"a": 5, "b": 9, "first": 3, "expired": 2, "": 6}
	conditions, err := Read(build(records))
	for i, c := range conditions {
		if offset, ok := last[string(c.Key)]; ok && offset >= c.From() {
			conditions[i].Last = offset
		}
	}
	if err == nil {
		err = Judge(conditions, 3, 10)
	}

	if c, ok := errors.AsType[*Conflict](err); ok {
		return fmt.Sprintf("conflict in %d, last %d", c.Record, c.Last)
	}
	if m, ok := errors.AsType[*Misuse](err); ok {
		return fmt.Sprintf("misuse in %d: %v", m.Record, m)
	}
	return fmt.Sprint(err)
}

func check(t *testing.T, cases map[string]string) {
	t.Helper()
	for records, want := range cases {
		if got := decide(records); !strings.HasPrefix(got, want) {
			t.Errorf("%.60s: got %q, want %q", records, got, want)
		}
	}
}

const accepted = "<nil>"

func TestAConditionNamesTheLastRetainedRecord(t *testing.T) {
	check(t, map[string]string{
		"a 5, b 9, first 3, new none, expired none": accepted,
		`-, "" 6`:     accepted,
		"a 4":         "conflict in 0, last 5",
		"a 6":         "conflict in 0, last -2",
		"b 9, a none": "conflict in 1, last 5",
		"first none":  "conflict in 0, last 3",
		"expired 2":   "conflict in 0, last -1",
		"a 4, b 10":   "misuse in 1: gregor.expect names offset 10",
		"a 5, - none": "misuse in 1: a record with gregor.expect needs a key",
		"a five":      "misuse in 0: gregor.expect must be",
	})
}

func TestConditionsSeeEarlierRecordsOfTheBatch(t *testing.T) {
	check(t, map[string]string{
		"a 5, a, b":             accepted,
		"a 5, a 5":              "conflict in 1",
		"new none, b, new none": "conflict in 2",
		"a, a 5":                "conflict in 1",
		"a 5 g/1, a 5 h/1":      "conflict in 1",
		"a 5 g/2, a, a 5 g/2":   "conflict in 2",
		"a 5, a 5 g/2, a 5 g/2": "conflict in 1",
	})
}

func TestGroupsAreWhole(t *testing.T) {
	check(t, map[string]string{
		"a 5 g/3, b 9 g/3, new none h/1, a 5 g/3": accepted,
		"a 5 g/2, b 8 g/2":                        "conflict in 1, last 9",
		"b, a 5 g/2":                              "misuse in 1: gregor.together announces 2 records, but the batch has 1",
		"a 5 g/1, a 5 g/1":                        "misuse in 0: gregor.together announces 1 records, but the batch has 2",
		"a 5 g/2, a 5 g/3":                        "misuse in 1: gregor.together has the counts 2 and 3",
		"a 5 g/2, a 6 g/2":                        "misuse in 1: the records of a group",
		"a 5 g/2, a - g/2":                        "misuse in 1: a record with the header gregor.together also needs",
	})
}

func TestTheLimitOfRecords(t *testing.T) {
	check(t, map[string]string{
		"a 5" + strings.Repeat(",b", MaxRecords-1): accepted,
		"a 5" + strings.Repeat(",b", MaxRecords):   "misuse in 10000: a batch with conditions may have 10000 records",
	})
}

func TestAKeyHasOnePartition(t *testing.T) {
	body, count := build("-, secret")
	for partition := range int32(5) {
		err := CheckPartition(body, count, partition, 5)
		assert.Equal(t, fmt.Sprint("accepted in partition ", partition), err == nil, partition == expect.Partition([]byte("secret"), 5))
		assert.Equal(t, "the message has the key", strings.Contains(fmt.Sprint(err), "secret"), false)
	}
}
