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
	source := &Cluster{Topics: map[string]*SourceTopic{"etl-java-configs": {}, "etl-java-offsets": {}, "build-java-status": {}}}
	for name, want := range map[string]bool{
		"etl-java-configs": false, "etl-java-offsets": false, "cfg": false, "named-java-configs": true, "etl-java-history-shop": true,
		"etl-java-status": false, "new-java-configs": false, "build-java-status": true, "app-java-config": true,
	} {
		copied, reason := all.In(source).Topic(name)
		assert.Equal(t, name+" is copied, and has no reason", [2]bool{copied, reason == ""}, [2]bool{want, want})
	}

	copied, _ := assert.Must(NewSelector(&meta.Link{Schemas: true}, services)).Topic("types")
	assert.Equal(t, "--schemas copies the topic of this cluster's registry", copied, true)
}
