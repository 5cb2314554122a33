// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/client"
)

func planOf(t *testing.T, text string) (map[string]map[client.TopicPartition]int64, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "plan.csv")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	tool := newGroupsTool(&Env{Out: io.Discard, Err: io.Discard})
	if err := tool.o.Parse([]string{"--group", "g", "--from-file", path}); err != nil {
		t.Fatal(err)
	}
	return tool.readPlan()
}

// A plan reads the same however it was saved.
func TestResetPlan(t *testing.T) {
	t.Parallel()
	want := map[client.TopicPartition]int64{{Topic: "größe", Partition: 0}: 5, {Topic: "b", Partition: 1}: 6}
	for _, text := range []string{
		"größe,0,5\nb,1,6\n",
		"\ufeffgröße,0,5\r\nb,1,6",
		"g,größe,0,5\n\n  \n g , b , 1 , 6 \n\n",
		"\"größe\",\"0\",\"5\"\n,,\nb,1,6\n",
		"\xff\xfeg\x00r\x00\xf6\x00\xdf\x00e\x00,\x000\x00,\x005\x00\n\x00b\x00,\x001\x00,\x006\x00",
	} {
		if plan, err := planOf(t, text); err != nil || len(plan) != 1 || !maps.Equal(plan["g"], want) {
			t.Errorf("%q: %v, %v", text, plan, err)
		}
	}
	for text, says := range map[string]string{
		"":                         "holds no offsets",
		"a,0,1\n\nb;0;1\n":         `line 3: "b;0;1" is not [group,]topic,partition,offset`,
		"topic,partition,offset\n": `line 1: the partition "partition" is not a number`,
		"a,0,1\r,0,1\r":            `line 2: "g,,0,1" lacks a name`,
		"a,0,-1\n":                 `line 1: the offset -1 is negative`,
		"a,0,1.5\n":                `line 1: the offset "1.5" is not a number`,
	} {
		if plan, err := planOf(t, text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, %v", text, plan, err)
		}
	}
}

func TestDateTime(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"1970-01-01T00:00:01.0": 1000, "1970-1-1T0:0:1.5": 1005, "1970-01-01T00:00:01.000Z": 1000,
		"1970-01-01T02:30:01.000+02:30": 1000, "1970-01-01T02:30:01.000+0230": 1000, "1969-12-31T22:00:01.000-02": 1000,
	} {
		if got, err := parseDateTime(text); err != nil || got != want {
			t.Errorf("%s: %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "1970-01-01", "1970-01-01T", "1970-01-01T00:00:00", "1970-02-30T00:00:00.0",
		"1970-01-01T24:00:00.0", "1970-01-01T00:00:00.1000", "1970-01-01T00:00:00.0Zulu",
	} {
		if got, err := parseDateTime(text); err == nil {
			t.Errorf("%s is taken for %d", text, got)
		}
	}
}

func TestDateTimeInUTCAndInAZone(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"1970-01-01T00:00:01.000", "1970-01-01T01:00:01.000+01:00"} {
		if ms, err := parseDateTime(text); err != nil || ms != 1000 {
			t.Errorf("%s = %d ms (%v), want 1000", text, ms, err)
		}
	}
}
