// SPDX-License-Identifier: Apache-2.0

package subjects

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/schema"
)

// codeOf returns 0 for no error.
func codeOf(t *testing.T, err error) Code {
	t.Helper()
	refusal, ok := errors.AsType[*Error](err)
	if err != nil && !ok {
		t.Fatalf("%v has no code", err)
	}
	if err == nil {
		return 0
	}
	return refusal.Code
}

func (l *topic) configure(name Name, update ConfigUpdate) {
	l.t.Helper()
	records, err := l.SetConfig(name, update)
	l.apply(nil, records, err)
}

func (l *topic) setMode(name Name, mode string) {
	l.t.Helper()
	records, err := l.SetMode(name, mode, true)
	l.apply(nil, records, err)
}

// The levels are those of Confluent's documentation, and the promotions those of Avro's specification.
func TestCompatibilityLevels(t *testing.T) {
	for _, c := range []struct {
		name     string
		versions []string
		next     string
		accepted string // It lists the levels besides NONE.
	}{
		{"a wider type", []string{`"int"`}, `"long"`, "BACKWARD BACKWARD_TRANSITIVE"},
		{"a narrower type", []string{`"long"`}, `"int"`, "FORWARD FORWARD_TRANSITIVE"},
		{"types that read each other", []string{`"string"`}, `"bytes"`, "BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE"},
		{"only the latest version fits", []string{`"int"`, `"string"`}, `"bytes"`, "BACKWARD FORWARD FULL"},
		{"another type", []string{`"int"`}, `"string"`, ""},
	} {
		for _, level := range Levels {
			l, name := &topic{State: NewState("NONE"), t: t}, Name{Subject: "s"}
			for _, text := range c.versions {
				l.apply(l.Register(name, request(text)))
			}
			l.configure(name, ConfigUpdate{Level: new(strings.ToLower(level))})
			want := Incompatible
			if level == "NONE" || slices.Contains(strings.Fields(c.accepted), level) {
				want = 0
			}
			if _, _, err := l.Register(name, request(c.next)); codeOf(t, err) != want {
				t.Errorf("%s under %s: error %v, want code %d", c.name, level, err, want)
			}
			if problems, err := l.Test(name, request(c.next), 0); err != nil || (problems == nil) != (want == 0) {
				t.Errorf("%s under %s: the test finds %q, %v; want the same as the registration", c.name, level, problems, err)
			}
		}
	}
}

const fixedType = `{"type":"fixed","name":"F","size":4}`

func usingFixed(subject string) Request {
	r := request(`["F"]`)
	r.References = []schema.Reference{{Name: "F", Subject: subject, Version: Latest}}
	return r
}

// The codes are those of Confluent's API reference.
func TestRefusals(t *testing.T) {
	l := &topic{State: NewState(""), t: t}
	subject := func(text string) Name { return ParseName(text, "") }
	for _, name := range []string{"live", "deleted", "referenced", "frozen", "imported"} {
		l.apply(l.Register(subject(name), request(fixedType)))
	}
	l.apply(l.Register(subject("user"), usingFixed("referenced")))
	l.apply(l.DeleteSubject(subject("deleted"), false))
	l.setMode(subject("frozen"), "readonly")
	l.setMode(subject("imported"), "IMPORT")

	register := func(name string, r Request) error {
		_, _, err := l.Register(subject(name), r)
		return err
	}
	numbered := func(text string, id, version int) Request {
		r := request(text)
		r.ID, r.Version = id, version
		return r
	}
	deleteVersion := func(name string, number int, permanent bool) error {
		_, _, err := l.DeleteVersion(subject(name), number, permanent)
		return err
	}
	deleteSubject := func(name string, permanent bool) error {
		_, _, err := l.DeleteSubject(subject(name), permanent)
		return err
	}
	for _, c := range []struct {
		name string
		err  error
		want Code
	}{
		{"no schema", register("new", request(`"none"`)), InvalidSchema},
		{"an invalid default", register("new", request(`{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":"x"}]}`)), InvalidSchema},
		{"a reference to a deleted version", register("new", usingFixed("deleted")), InvalidSchema},
		{"no subject", register("", request(`"int"`)), InvalidSubject},
		{"a control character", register("a\n", request(`"int"`)), InvalidSubject},
		{"a version out of turn", register("new", numbered(`"int"`, 0, 2)), InvalidSchema},
		{"an id outside of an import", register("new", numbered(`"int"`, 9, 0)), NotPermitted},
		{"an import without an id", register("imported", request(`"int"`)), NotPermitted},
		{"an import with a taken id", register("imported", numbered(`"int"`, 1, 0)), NotPermitted},
		{"an import with a taken version", register("imported", numbered(`"int"`, 9, 1)), NotPermitted},
		{"an import is not compared", register("imported", numbered(`"int"`, 9, 5)), 0},
		{"a new schema in a read-only subject", register("frozen", request(`"int"`)), NotPermitted},
		{"a known schema in a read-only subject", register("frozen", request(fixedType)), 0},
		{"deleting an unknown subject", deleteSubject("new", false), SubjectNotFound},
		{"deleting a subject twice", deleteSubject("deleted", false), SubjectSoftDeleted},
		{"purging a live subject", deleteSubject("live", true), SubjectNotSoftDeleted},
		{"deleting a referenced subject", deleteSubject("referenced", false), ReferenceExists},
		{"deleting an unknown version", deleteVersion("live", 2, false), VersionNotFound},
		{"deleting a version twice", deleteVersion("deleted", 1, false), VersionSoftDeleted},
		{"purging a live version", deleteVersion("live", 1, true), VersionNotSoftDeleted},
		{"deleting a read-only version", deleteVersion("frozen", 1, false), NotPermitted},
		{"looking up another schema", errorOf(l.Lookup(subject("live"), request(`"int"`), false)), SchemaNotFound},
		{"looking up a deleted subject", errorOf(l.Lookup(subject("deleted"), request(fixedType), false)), SubjectNotFound},
		{"looking up among deleted versions", errorOf(l.Lookup(subject("deleted"), request(fixedType), true)), 0},
		{"testing against an unknown version", errorOf(l.Test(subject("live"), request(fixedType), 2)), VersionNotFound},
		{"an unknown level", errorOf(l.SetConfig(Name{}, ConfigUpdate{Level: new("SIDEWAYS")})), InvalidConfig},
		{"an empty configuration", errorOf(l.SetConfig(Name{}, ConfigUpdate{})), InvalidConfig},
		{"an inherited configuration", errorOf(l.OwnConfig(subject("live"))), ConfigNotFound},
		{"an inherited mode", errorOf(l.OwnMode(subject("live"))), ModeNotFound},
		{"an unknown mode", errorOf(l.SetMode(Name{}, "WRITEONLY", false)), InvalidMode},
		{"an import over existing schemas", errorOf(l.SetMode(Name{}, "IMPORT", false)), NotPermitted},
	} {
		if got := codeOf(t, c.err); got != c.want {
			t.Errorf("%s: code %d (%v), want %d", c.name, got, c.err, c.want)
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestIDs(t *testing.T) {
	l := &topic{State: NewState(""), t: t}
	protobuf := func(text string) Request {
		r := request(text)
		r.Format, r.Normalize = schema.Protobuf, true
		return r
	}
	for _, c := range []struct {
		name, subject string
		request       Request
		id, version   int
	}{
		{"the first schema", "a", request(`"int"`), 1, 1},
		{"another notation", "a", request(`{ "type": "int" }`), 1, 1},
		{"the next version", "a", request(`"long"`), 2, 2},
		{"the same schema in another subject", "b", request(`"long"`), 2, 1},
		{"a context has its own ids", ":.test:a", request(`"long"`), 1, 1},
		{"a message", "p", protobuf("message M { optional int32 a = 1; optional int32 b = 2; }"), 3, 1},
		{"its fields in another order", "p", protobuf("message M { optional int32 b = 2; optional int32 a = 1; }"), 3, 1},
	} {
		v, records, err := l.Register(ParseName(c.subject, ""), c.request)
		l.apply(v, records, err)
		if v.ID != c.id || v.Number != c.version {
			t.Errorf("%s: id %d, version %d; want %d, %d", c.name, v.ID, v.Number, c.id, c.version)
		}
	}
	if got := fmt.Sprint(l.Contexts(), l.MaxID(""), l.MaxID(".test")); got != "[. .test] 3 1" {
		t.Errorf("contexts and their highest ids: %s, want [. .test] 3 1", got)
	}
}

func TestModesAreInherited(t *testing.T) {
	l, name := &topic{State: NewState(""), t: t}, Name{".test", "s"}
	expect := func(what, want string) {
		t.Helper()
		if got := l.Mode(name); got != want {
			t.Errorf("%s: mode %s, want %s", what, got, want)
		}
	}
	l.setMode(Name{Context: ".test"}, "READONLY")
	expect("from the context", "READONLY")
	l.setMode(name, "IMPORT")
	expect("its own", "IMPORT")
	l.setMode(Name{}, "READONLY_OVERRIDE")
	expect("overridden", "READONLY_OVERRIDE")
	l.apply(l.DeleteMode(Name{}))
	l.apply(l.DeleteMode(name))
	expect("after the deletions", "READONLY")
}
