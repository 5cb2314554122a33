// SPDX-License-Identifier: Apache-2.0

package copyplan

import (
	"encoding/json"
	"strings"
	"testing"

	"gregor/internal/service/registry/subjects"
	"gregor/internal/testing/assert"
)

// configured adds configurations to a registry. They are a JSON object by name, in which the empty name is the registry itself.
func configured(t *testing.T, text, configs string) *Registry {
	t.Helper()
	var byName map[string]subjects.Object
	assert.NoError(t, json.Unmarshal([]byte(strings.ReplaceAll(configs, "level", LevelField)), &byName))
	r := registry(text)
	for name, config := range byName {
		r.Configs[subjects.ParseName(name, "")] = config
	}
	return r
}

func TestTheFieldsThatAreSent(t *testing.T) {
	for _, c := range []struct{ what, source, target, want string }{
		{"defaults that only the source reports", `{"":{"level":"BACKWARD","normalize":false,"alias":"","defaultMetadata":{},"compatibilityPolicy":"STRICT"}}`, `{}`, `{}`},
		{"an inherited value", `{"":{"normalize":true},"a":{"normalize":true}}`, `{"":{"normalize":true}}`, `{}`},
		{"a default that overrides a copied value", `{"":{"normalize":true},"a":{"normalize":false}}`, `{"":{}}`, `{"":{"normalize":true},"a":{"normalize":false}}`},
		{"a field that only the target has", `{"a":{"level":"FULL"}}`, `{"a":{"normalize":true}}`, `{"a":{"level":"FULL","normalize":true}}`},
		{"a field that the source reports as null", `{"a":{"level":"FULL","normalize":null}}`, `{"a":{"normalize":true}}`, `{"a":{"level":"FULL","normalize":true}}`},
		{"a default that overrides the target's own value", `{"":{"level":"FULL"},"a":{"normalize":false}}`, `{"":{"normalize":true}}`, `{"":{"level":"FULL","normalize":true},"a":{"normalize":false}}`},
	} {
		plan := New(configured(t, "", c.source), configured(t, "", c.target))
		sent := map[string]subjects.Object{}
		for _, config := range plan.Configs {
			sent[config.String()] = config.Fields
		}
		assert.Equal(t, c.what+": the conflicts", plan.Conflicts, nil)
		assert.Equal(t, c.what, strings.ReplaceAll(string(assert.Must(json.Marshal(sent))), LevelField, "level"), c.want)
	}
}

func TestACopyChangesTheLevelOfNoOtherSubject(t *testing.T) {
	const inContext = `:.c:x 1 1 "int"`
	for _, c := range []struct {
		what, sourceConfigs, target, targetConfigs string
		isConflict                                 bool
	}{
		{"a subject that inherits through its context", `{"":{"level":"FULL"}}`, inContext, `{}`, true},
		{"a subject whose context has a level", `{"":{"level":"FULL"}}`, inContext, `{":.c:":{"level":"NONE"}}`, false},
		{"a subject whose context gets a level", `{":.c:":{"level":"FULL"}}`, inContext, `{}`, true},
		{"a subject whose context gets the level that it inherits", `{":.c:":{"level":"BACKWARD"}}`, inContext, `{}`, false},
		{"a subject in another context", `{":.d:":{"level":"FULL"}}`, inContext, `{}`, false},
		{"a deleted subject", `{"":{"level":"FULL"}}`, `x 1 1 "int" deleted`, `{}`, false},
		{"a placeholder", `{"":{"level":"FULL"}}`, PlaceholderSubject + ` 1 1 "int"`, `{}`, false},
		{"a field that does not decide compatibility", `{"":{"normalize":true}}`, `x 1 1 "int"`, `{}`, false},
	} {
		conflicts := New(configured(t, "", c.sourceConfigs), configured(t, c.target, c.targetConfigs)).Conflicts
		assert.Equal(t, c.what+" is a conflict", len(conflicts) > 0, c.isConflict)
	}
}
