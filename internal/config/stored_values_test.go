// SPDX-License-Identifier: Apache-2.0

package config

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestStoredValuesAreReadAsTheyWereChecked(t *testing.T) {
	t.Parallel()
	for _, raw := range []string{"true", "TRUE", " True\t", "false", " FALSE ", "", "yes"} {
		parsed, _ := Topics.Lookup("preallocate").Parse(raw)
		assert.Equal(t, "IsTrue of "+raw, IsTrue(raw), parsed == true)
		assert.Equal(t, "IsFalse of "+raw, IsFalse(raw), parsed == false)
	}
	for _, raw := range []string{"2", " 2 ", "+2", "002", "-1", "", "2.0", "9223372036854775808"} {
		parsed, err := Topics.Lookup("retention.bytes").Parse(raw)
		if n, ok := Integer(raw); ok != (err == nil) || (ok && parsed != n) {
			t.Errorf("Integer(%q) = %d, %v; Parse returns %v, %v", raw, n, ok, parsed, err)
		}
	}
}

func TestListsReplica(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]bool{
		"": false, "none": false, "*": true, " * ": true, "3:7": true, "0:1, 3:7": true, "03:007": true, "3:7,": true, "7:3,3:70": false,
	} {
		_, err := Topics.Lookup("leader.replication.throttled.replicas").Parse(list)
		assert.NoError(t, err)
		assert.Equal(t, "partition 3 on broker 7 in "+list, ListsReplica(list, 3, 7), want)
	}
}
