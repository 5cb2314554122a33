// SPDX-License-Identifier: Apache-2.0

package java

import (
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestOnlyTyposAreReportedAmongUndeclaredProperties(t *testing.T) {
	known := []string{"database.hostname", "iceberg.catalog", "tasks.max", "topic", "topics"}
	for name, want := range map[string]string{
		"task.max": "tasks.max?", "tasks_max": "tasks.max?", "tasks.maxx": "tasks.max?", "database.hostnmae": "database.hostname?",
		"topic": "", "topics": "", "iceberg.catalog.uri": "", "database.ssl.mode": "", "": "",
	} {
		_, got, _ := strings.Cut(strings.Join(misspellings(map[string]string{name: "1"}, known), ""), "did you mean ")
		assert.Equal(t, "the suggestion for "+name, got, want)
	}
}
