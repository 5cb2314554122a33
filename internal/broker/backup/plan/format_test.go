// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestDefaultsAndExcludedTopicsAreNoAccessRules(t *testing.T) {
	t.Parallel()
	p := &Point{Defaults: meta.Settings{{Key: "gregor.backup", Value: "true"}, {Key: "retention.ms", Value: "-1"}}, Excluded: []string{"a"}}
	assert.Equal(t, "the point", assert.Must(Decode(p.Encode())), p)
	assert.Equal(t, "whether a controller would apply one", slices.ContainsFunc(p.topicRecords(), meta.IsAccessRecord), false)
}
