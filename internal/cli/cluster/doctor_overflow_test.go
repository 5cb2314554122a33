// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func TestDoctorWarnsOfRecentValuesWithoutAColumn(t *testing.T) {
	last := time.UnixMilli(1_700_000_000_000)
	var status store.Status
	status.SetOverflow(&tablesink.Overflows{{Topic: "buys", Field: "price", Values: 3, LastMillis: last.UnixMilli()}})

	for age, want := range map[time.Duration]string{time.Hour: stateWarning, 25 * time.Hour: stateOK} {
		found := overflowFindings("lake", []store.BacklogSample{{}, status.Backlog}, last.Add(age))
		assert.Equal(t, "findings", len(found), 1)
		assert.Equal(t, "state after "+age.String(), found[0].State, want)
		assert.Equal(t, "whether the passed check is still shown", found[0].hasCaveat, want == stateOK)
		const text = `values that fit no column exactly are kept in _kafka_overflow: 3 of "price" in buys`
		assert.Equal(t, found[0].Found+" has "+text, strings.Contains(found[0].Found, text), true)
	}
}
