// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/testing/assert"
)

func TestServiceTopics(t *testing.T) {
	s := State{Topics: map[string]Topic{"orders": {}, "_schemas": {}, "g-java-configs": {}, "g-java-offsets": {}, "b-java-status": {}}}
	assert.Equal(t, "the topics of services", s.ServiceTopics(), []string{"_schemas", "g-java-configs", "g-java-offsets"})
}
