// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config/servicetopic"
	"gregor/internal/testing/assert"
)

func TestPatternsSelectNoTopicOfWorkers(t *testing.T) {
	t.Parallel()
	services := servicetopic.List{Workers: []string{"cfg"}, Schemas: "types"}
	all := assert.Must(NewSelector(&meta.Link{Topics: []string{".*", "named-java-configs"}}, services))
	for name, want := range map[string]bool{
		"etl-java-configs": false, "etl-java-offsets": false, "cfg": false, "named-java-configs": true, "etl-java-history-shop": true,
	} {
		copied, reason := all.Topic(name)
		assert.Equal(t, name+" is copied, and has no reason", [2]bool{copied, reason == ""}, [2]bool{want, want})
	}

	copied, _ := assert.Must(NewSelector(&meta.Link{Schemas: true}, services)).Topic("types")
	assert.Equal(t, "--schemas copies the topic of this cluster's registry", copied, true)
}
