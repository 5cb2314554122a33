// SPDX-License-Identifier: Apache-2.0

package builtin_test

import (
	"slices"
	"testing"

	"gregor/connect"
	"gregor/connect/builtin"
	"gregor/internal/testing/assert"
)

func TestSinksWithColumnsKeepTheTypesOfRecursiveSchemas(t *testing.T) {
	var typed []string
	for _, p := range builtin.Plugins() {
		if p.ChainDefaults != nil && p.ChainDefaults(connect.Config{"format.class": "parquet"})["gregor.recursive.schemas"] == "auto" {
			typed = append(typed, p.Name)
		}
	}
	slices.Sort(typed)
	assert.Equal(t, "the sinks", typed, []string{"directory-sink", "hdfs-sink", "iceberg-sink", "s3-sink", "sql-sink"})
}
