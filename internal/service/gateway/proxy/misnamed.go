// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"gregor/internal/base/typo"
)

// This file tells a misnamed member of a body from an additional one. It follows the type as encoding/json does, whose
// error names only the first unknown member, and not the object that has it.
//
// A field with the tag body:"essential" changes the meaning of a request when it is absent, as the value of a record does.

// placementMembers decide where data is kept, so they are not skipped in a place where they have no effect.
var placementMembers = []string{"partition", "partitionid", "replicationfactor"}

// misnamedMember returns the name of an unknown member that may stand for an absent one. That name may be empty.
func misnamedMember(t reflect.Type, text json.RawMessage) (_ string, found bool) {
	switch {
	case t.Kind() == reflect.Pointer:
		return misnamedMember(t.Elem(), text)
	case t.Kind() == reflect.Struct:
		return misnamedInObject(t, text)
	case t.Kind() != reflect.Slice || t.Elem().Kind() == reflect.Uint8:
		return "", false
	}

	var items []json.RawMessage
	_ = json.Unmarshal(text, &items) // The body has been decoded before.
	for _, item := range items {
		if name, found := misnamedMember(t.Elem(), item); found {
			return name, true
		}
	}
	return "", false
}

func misnamedInObject(t reflect.Type, text json.RawMessage) (_ string, found bool) {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(text, &members) // A time is a struct too, and has no members.

	fields := membersOf(t)
	absent := slices.Clone(fields)
	var unknown []string
	for _, name := range slices.Sorted(maps.Keys(members)) {
		matches := func(m member) bool { return m.isNamed(name) }
		i := slices.IndexFunc(fields, matches)
		if i < 0 {
			unknown = append(unknown, name)
			continue
		}

		absent = slices.DeleteFunc(absent, matches)
		if inner, found := misnamedMember(fields[i].Type, members[name]); found {
			return inner, true
		}
	}

	for _, name := range unknown {
		if !isNull(members[name]) && mayStandFor(name, absent) {
			return name, true
		}
	}
	return "", false
}

// isMisnamedProperty reports whether an unknown property of a consumer instance may stand for one that has an effect.
func isMisnamedProperty(name string) bool {
	for _, p := range instanceProperties {
		if typo.Of(name, p.Name) {
			return true
		}
	}
	return typo.Of(name, "enable.auto.commit")
}

func mayStandFor(name string, absent []member) bool {
	folded := typo.Fold(name)
	return slices.Contains(placementMembers, folded) || slices.ContainsFunc(absent, func(m member) bool {
		isShortForm := len(folded) > len("name") && strings.Contains(typo.Fold(m.name), folded)
		return m.Tag.Get("body") == "essential" || isShortForm || typo.Of(name, m.name)
	})
}
