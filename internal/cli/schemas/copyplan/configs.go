// SPDX-License-Identifier: Apache-2.0

package copyplan

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"gregor/internal/service/registry/subjects"
)

// LevelField is the compatibility level in a response. A request calls it compatibility.
const LevelField = "compatibilityLevel"

// Config is a configuration that the target gets.
type Config struct {
	subjects.Name
	Fields subjects.Object
}

// isDefault reports whether a field has the value that a new registry has, or reports instead of none.
func isDefault(field string, value any) bool {
	object, isObject := value.(map[string]any)
	return value == nil || value == false || value == "" || (isObject && len(object) == 0) ||
		(field == LevelField && value == "BACKWARD") || (field == "compatibilityPolicy" && value == "STRICT")
}

func sameValue(field string, a, b any) bool {
	return reflect.DeepEqual(a, b) || (isDefault(field, a) && isDefault(field, b))
}

// inEffect returns the value that a field has for a subject or context, or nil.
func (r *Registry) inEffect(name subjects.Name, field string) any {
	for _, scope := range scopes(name) {
		if value := r.Configs[scope][field]; value != nil {
			return value
		}
	}
	return nil
}

// AddConfigInEffect gives a context those fields as its own that it would otherwise not have in effect.
func (r *Registry) AddConfigInEffect(name subjects.Name, config subjects.Object) {
	for field, value := range config {
		if value == nil || sameValue(field, value, r.inEffect(name, field)) {
			continue
		}
		if r.Configs[name] == nil {
			r.Configs[name] = subjects.Object{}
		}
		r.Configs[name][field] = value
	}
}

func (p *planner) planConfigs() {
	losesConfig := map[subjects.Name]bool{} // because its last version is deleted
	for _, v := range p.Deletes {
		losesConfig[v.Name] = true
	}
	for _, v := range p.source.Versions {
		losesConfig[v.Name] = losesConfig[v.Name] && v.Deleted
	}

	// The names begin with the registry, and each context precedes its subjects.
	after := &Registry{Configs: maps.Clone(p.target.Configs)}
	for _, name := range p.names {
		p.checkConfig(name)

		want, have := p.source.Configs[name], p.target.Configs[name]
		changes := subjects.Object{}
		for field, value := range want {
			// A subject's own level is copied even if it is the inherited one, so that it stays when the registry's level changes.
			pinsLevel := field == LevelField && name != subjects.Name{} && have[field] == nil
			if value != nil && (pinsLevel || losesConfig[name] || !sameValue(field, value, after.inEffect(name, field))) {
				changes[field] = value
			}
		}
		if len(changes) == 0 {
			continue
		}

		p.checkInheritors(name, changes)
		// Some registries replace a configuration and others add to it, so the request has all fields.
		all := subjects.Object{}
		maps.Copy(all, have)
		for field, value := range want {
			if value != nil {
				all[field] = value
			}
		}
		after.Configs[name] = all // The subjects also inherit the fields that only the target has.
		p.Configs = append(p.Configs, Config{name, all})
	}
}

// decidesCompatibility tells the fields that must not be set only in the target.
func decidesCompatibility(field string) bool { return strings.HasPrefix(field, "compatibility") }

// checkConfig finds what the target has set differently. The API does not tell whether the registry's own default value was chosen
// by somebody, so that value counts as not set.
func (p *planner) checkConfig(name subjects.Name) {
	have := p.target.Configs[name]
	for _, field := range slices.Sorted(maps.Keys(have)) {
		want := p.source.inEffect(name, field)
		isUnset := have[field] == nil || (name == subjects.Name{} && isDefault(field, have[field]))
		matters := want != nil || decidesCompatibility(field) || field == "alias"
		if !isUnset && matters && !sameValue(field, want, have[field]) {
			p.conflict("%s has %s %s in the source, but %s in the target", Describe(name), field, valueText(want), valueText(have[field]))
		}
	}
}

// checkInheritors refuses to change the compatibility of subjects that only the target has.
func (p *planner) checkInheritors(scope subjects.Name, changes subjects.Object) {
	if scope.Subject != "" {
		return
	}

	for _, field := range slices.Sorted(maps.Keys(changes)) {
		have := p.target.inEffect(scope, field)
		isReported := p.target.Configs[scope][field] != nil && !isDefault(field, have) // by checkConfig
		if !decidesCompatibility(field) || isReported || sameValue(field, have, changes[field]) {
			continue
		}
		if name, found := p.findInheritor(scope, field); found {
			p.conflict("%s has %s %s in the source, but %s in the target, where %s inherits it and is not in the source",
				Describe(scope), field, valueText(changes[field]), valueText(have), Describe(name))
		}
	}
}

func (p *planner) findInheritor(scope subjects.Name, field string) (_ subjects.Name, found bool) {
	for _, v := range p.target.Sorted() {
		_, isShared := slices.BinarySearchFunc(p.names, v.Name, compareNames)
		chain := scopes(v.Name)
		depth := slices.Index(chain, scope)
		if isShared || v.Deleted || v.Subject == PlaceholderSubject || depth < 0 {
			continue
		}
		if !slices.ContainsFunc(chain[:depth], func(nearer subjects.Name) bool { return p.target.Configs[nearer][field] != nil }) {
			return v.Name, true
		}
	}
	return subjects.Name{}, false
}

func valueText(value any) string {
	if value == nil {
		return "unset"
	}
	text, _ := json.Marshal(value) // The value was read from JSON.
	return string(text)
}
