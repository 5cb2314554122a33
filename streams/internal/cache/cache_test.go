// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"strconv"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/serde"
	"gregor/streams/internal/store"
	"gregor/streams/internal/task"
)

// openCache returns the cache of a table of strings, in a task of its own.
func openCache(t *testing.T, merges bool) (*task.Task, *Cache) {
	spec := &plan.Store{Name: "table", Changelog: "log"}
	node := &plan.Node{Source: &plan.Topic{Name: "in"}, Stores: []*plan.Store{spec}}
	var c *Cache
	open := func(owner *task.Task, _ string) task.Source {
		c = Of(owner, node, spec, serde.NewCodec(serde.Default[string]()), NewEntry[string])
		return task.Source{}
	}

	program := &task.Program{
		Plan:    plan.New("app", []*plan.Node{node}, nil),
		Sources: map[*plan.Node]func(*task.Task, string) task.Source{node: open},
	}
	config := task.Config{
		Context: t.Context(), Cache: merges, Send: func(*task.Output) {},
		Store: func(*plan.Store) store.Reader { return store.NewMemory() },
	}
	owner := assert.Must(task.Open(program, config, 0))
	t.Cleanup(owner.Close)
	return owner, c
}

func valueText(v serde.Ref, present bool) string {
	if !present {
		return "-"
	}
	return *v.(*string)
}

func TestWhichUpdatesAreEmitted(t *testing.T) {
	// In the steps, "a=1" sets a key, "a=" deletes it, and "flush" flushes the task. An update is printed as key:old>new.
	for name, c := range map[string]struct {
		merges      bool
		steps, want string
	}{
		"without merging, each at once":      {false, "a=1 a=2 a=", "a:->1 a:1>2 a:2>-"},
		"nothing before the flush":           {true, "a=1 a=2", ""},
		"only the last value":                {true, "a=1 a=2 flush", "a:->2"},
		"in the order of the last updates":   {true, "a=1 b=1 a=2 flush", "b:->1 a:->2"},
		"the old value is the flushed one":   {true, "a=1 flush a=2 a=3 flush", "a:->1 a:1>3"},
		"a key that came and went":           {true, "a=1 a= flush", ""},
		"the deletion of a flushed key":      {true, "a=1 flush a= flush", "a:->1 a:1>-"},
		"a second flush does not emit again": {true, "a=1 flush flush", "a:->1"},
	} {
		owner, cache := openCache(t, c.merges)
		var got []string
		cache.DecodeOld = true
		cache.Emit = func(key []byte, u Change, _ Stamp) {
			got = append(got, string(key)+":"+valueText(u.Old, u.HasOld)+">"+valueText(u.New, u.HasNew))
		}

		for step := range strings.FieldsSeq(c.steps) {
			switch key, value, isUpdate := strings.Cut(step, "="); {
			case !isUpdate:
				assert.NoError(t, owner.Flush(0))
			case value == "":
				cache.Delete(cache.Entry([]byte(key)), 1, Stamp{})
			default:
				cache.Set(cache.Entry([]byte(key)), &value, 1, Stamp{})
			}
		}
		assert.Equal(t, name, strings.Join(got, " "), c.want)
	}
}

func TestTrimKeepsEntriesThatAreNotFlushed(t *testing.T) {
	owner, cache := openCache(t, true)
	cache.Set(cache.Entry([]byte("flushed")), new("1"), 1, Stamp{})
	assert.NoError(t, owner.Flush(0))
	cache.Set(cache.Entry([]byte("dirty")), new("2"), 1, Stamp{})

	cache.trim(0)
	assert.Equal(t, "entries after the trim", cache.entries.count, 1)
	for key, want := range map[string]string{"flushed": "1", "dirty": "2", "absent": "-"} {
		var value string
		_, ok := cache.Get([]byte(key), Latest, &value)
		assert.Equal(t, "the value of "+key, valueText(&value, ok), want)
	}
}

func TestTheTableActsLikeAMap(t *testing.T) {
	random := seeds.Random(t)
	keys := 1 + random.IntN(500)
	entries, model := newTable(), map[string]*Entry{}
	for range 2000 {
		key := strconv.Itoa(random.IntN(keys))
		e := entries.get([]byte(key))
		if e != model[key] {
			t.Fatalf("key %s has the entry %p, want %p", key, e, model[key])
		}

		if e == nil {
			model[key] = &Entry{key: []byte(key)}
			entries.add(model[key])
		} else if random.IntN(2) == 0 {
			entries.remove(e)
			delete(model, key)
		}
	}

	visited := 0
	for e := range entries.all() {
		entries.remove(e)
		visited++
	}
	assert.Equal(t, "visited entries", visited, len(model))
	assert.Equal(t, "entries that are left", entries.count, 0)
}
