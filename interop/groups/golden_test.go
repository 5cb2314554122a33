//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"os"
	"testing"

	"gregor/interop/fixture"
)

// The golden files that Kafka's classes wrote are what those of the present release write.
func TestGoldenFilesOfGroups(t *testing.T) {
	t.Parallel()
	for file, program := range map[string][]string{
		"../../internal/broker/coord/group/assign/testdata/kafka.jsonl": {"Assign", "2", "30"},
		"../../internal/broker/coord/group/record/testdata/kafka.jsonl": {"GroupRecords", "1", "20"},
		"../../internal/broker/coord/group/record/testdata/share.txt":   {"ShareRecords", "groups"},
		"../../internal/broker/coord/share/testdata/kafka.txt":          {"ShareRecords", "state"},
	} {
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if got := fixture.JavaTool(t, "", program[0], program[1:]...).Good(t); got.Out != string(want) {
			t.Errorf("%s is not what java %v writes now", file, program)
		}
	}
}
