// SPDX-License-Identifier: Apache-2.0

package copyplan

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/schema"
	"gregor/internal/service/registry/subjects"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// model is a registry that executes plans, and fails the test for a request that a real registry refuses.
type model struct {
	*Registry
	t    *testing.T
	what string
	// requestsLeft is the number of requests until the copy is killed.
	requestsLeft int
}

func (m *model) require(holds bool, format string, args ...any) {
	m.t.Helper()
	if !holds {
		m.t.Fatalf("%s: %s", m.what, fmt.Sprintf(format, args...))
	}
}

// send is one request, which does nothing after the kill.
func (m *model) send(request func()) {
	if m.requestsLeft > 0 {
		m.requestsLeft--
		request()
	}
}

func (m *model) execute(p *Plan) {
	m.require(len(p.Conflicts)+len(p.Refused) == 0, "the plan has the conflicts %q and the refusals %q, want none", p.Conflicts, p.Refused)
	for _, name := range p.Enter {
		m.send(func() { m.Modes[name] = Import })
	}
	for _, name := range p.Leftovers {
		m.send(func() { delete(m.Versions, Key{name, 1}) })
	}
	for _, r := range p.Reserve {
		m.send(func() { m.importVersion(&Version{Key: Key{r.Name, 1}, ID: r.ID}) })
		m.send(func() { delete(m.Versions, Key{r.Name, 1}) })
	}
	for _, v := range p.Imports {
		m.send(func() { m.importVersion(v) })
	}
	for _, v := range p.Deletes {
		m.send(func() { m.deleteSoftly(v.Key) })
	}
	for _, c := range p.Configs {
		m.send(func() { m.Configs[c.Name] = c.Fields })
	}
	for _, mode := range p.Leave {
		m.send(func() { m.setMode(mode) })
	}
}

func (m *model) setMode(mode Mode) {
	m.Modes[mode.Name] = mode.Value
	if mode.Value == "" {
		delete(m.Modes, mode.Name)
	}
}

func (m *model) importVersion(v *Version) {
	mode, _ := m.modeOf(v.Name)
	m.require(mode == Import, "%v is imported in the mode %s, want IMPORT", v.Key, mode)
	for _, key := range v.Referenced() {
		m.require(m.Versions[key] != nil && !m.Versions[key].Deleted, "%v references %v, which is missing or deleted", v.Key, key)
	}
	for key := range m.Versions {
		m.require(key.Name != v.Name || key.Number < v.Number, "%v is imported after %v", v.Key, key)
	}

	m.Versions[v.Key] = &Version{Key: v.Key, ID: v.ID, Content: v.Content}
	m.MaxIDs[v.Context] = max(m.MaxIDs[v.Context], v.ID)
}

func (m *model) deleteSoftly(key Key) {
	m.require(!isReferenced(m.Registry, key), "%v is deleted while a live version references it", key)
	m.Versions[key].Deleted = true
	if !slices.ContainsFunc(m.Sorted(), func(v *Version) bool { return v.Name == key.Name && !v.Deleted }) {
		delete(m.Configs, key.Name)
	}
}

func isReferenced(r *Registry, key Key) bool {
	return slices.ContainsFunc(r.Sorted(), func(v *Version) bool { return !v.Deleted && slices.Contains(v.Referenced(), key) })
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// use changes a source as its clients and operators do between two copies.
func use(r *Registry, random *rand.Rand) {
	for range random.IntN(12) {
		name := subjects.Name{Context: oneOf(random, "", "", ".c"), Subject: oneOf(random, "a", "b", "c")}
		live := slices.DeleteFunc(r.Sorted(), func(v *Version) bool { return v.Deleted })
		switch action := random.IntN(6); {
		case action < 3:
			register(r, name, live, random)
		case action == 3 && r.MaxIDs[name.Context] > 0:
			r.MaxIDs[name.Context]++ // A schema is registered and deleted permanently.
		case len(live) > 0:
			v := oneOf(random, live...)
			v.Deleted = !isReferenced(r, v.Key)
		}
	}
}

func register(r *Registry, name subjects.Name, live []*Version, random *rand.Rand) {
	r.MaxIDs[name.Context]++
	v := &Version{Key: Key{name, 1}, ID: r.MaxIDs[name.Context]}
	for r.Versions[v.Key] != nil {
		v.Number++
	}

	v.Source = schema.Source{Format: schema.Avro, Text: fmt.Sprint("schema ", v.ID)}
	for _, other := range live {
		// Only a reference from the default context can name both contexts.
		if random.IntN(3) == 0 && (name.Context == "" || other.Context == name.Context) {
			v.References = append(v.References, schema.Reference{Name: other.String(), Subject: other.Name.String(), Version: other.Number})
		}
	}
	r.Versions[v.Key] = v
}

var configurable = []subjects.Name{{}, {Subject: "a"}, {Subject: "b"}, {Context: ".c"}, {Context: ".c", Subject: "a"}}

func configure(r *Registry, random *rand.Rand) {
	for _, name := range configurable {
		config := subjects.Object{}
		if name == (subjects.Name{}) || random.IntN(2) == 0 {
			config[LevelField] = oneOf(random, "BACKWARD", "FULL", "NONE")
		}
		if random.IntN(3) == 0 {
			config["normalize"] = oneOf(random, true, false)
		}
		if len(config) > 0 {
			r.Configs[name] = config
		}
	}
}

// Whichever requests of earlier copies have arrived, the next whole copy makes the target equal to the source.
func TestACopyIsCompleteAfterAnyKill(t *testing.T) {
	for seed := range seeds.All(t, 300, 1) {
		random := rand.New(rand.NewPCG(seed, 0))
		source := registry("")
		configure(source, random)
		target := &model{Registry: registry(oneOf(random, "", "mode a READWRITE")), t: t, what: fmt.Sprint("SEED=", seed)}
		if source.Configs[subjects.Name{}]["normalize"] == nil && random.IntN(2) == 0 {
			target.Configs[subjects.Name{}]["normalize"] = true // A setting that only the target has is no conflict.
		}
		modes := maps.Clone(target.Modes)

		for range 3 {
			use(source, random)
			for range random.IntN(3) {
				target.requestsLeft = random.IntN(12)
				target.execute(New(source, target.Registry))
			}
			target.requestsLeft = 1000
			target.execute(New(source, target.Registry))

			checkCopy(source, target)
			assert.Equal(t, target.what+": the modes", target.Modes, modes)
		}
	}
}

func checkCopy(source *Registry, target *model) {
	target.t.Helper()
	left := New(source, target.Registry)
	target.require(steps(left) == "", "a second copy has the steps %s, want none", steps(left))
	target.require(left.Unchanged == len(source.Versions), "%d versions are unchanged, want %d", left.Unchanged, len(source.Versions))

	assert.Equal(target.t, target.what+": the versions", target.Versions, source.Versions)
	assert.Equal(target.t, target.what+": the highest ids", target.MaxIDs, source.MaxIDs)
	for _, name := range source.Names() {
		for _, field := range []string{LevelField, "normalize"} {
			got, want := target.inEffect(name, field), source.inEffect(name, field)
			target.require(want == nil || sameValue(field, got, want), "%s has %s %v, want %v", Describe(name), field, got, want)
		}
	}
}
