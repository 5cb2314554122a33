// SPDX-License-Identifier: Apache-2.0

package subjects

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/schema"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func TestSimIndexesAgreeWithAScan(t *testing.T) {
	names := []Name{{"", "a"}, {"", "ab"}, {"", "b"}, {".x", "a"}, {".x", "b"}}
	for seed := range seeds.All(t, 10, 3) {
		r, s := rand.New(rand.NewPCG(seed, 0)), NewState("")
		most := 1 + r.IntN(8)
		for id := range 60 {
			name := names[r.IntN(len(names))]
			value := schemaValue{ID: id + 1, Source: schema.Source{Text: `"int"`}, Deleted: r.IntN(3) == 0}
			for range r.IntN(3) {
				subject := []string{"a", "b", ":.x:a", ":.:a"}[r.IntN(4)]
				ref := schema.Reference{Name: fmt.Sprint(r.IntN(2)), Subject: subject, Version: 1 + r.IntN(most)}
				value.References = append(value.References, ref)
			}

			key := recordKey{Type: typeSchema, Subject: name.String(), Version: 1 + r.IntN(most)}
			record := Record{encode(key), encode(value)}
			switch r.IntN(8) {
			case 0, 1:
				record.Value = nil
			case 2:
				record = Record{encode(recordKey{Type: typeDeleteSubject, Subject: key.Subject}), encode(Object{"version": key.Version})}
			}

			before := s.Snapshot()
			assert.NoError(t, s.Apply(record))
			compareWithScan(t, before, names, most)
		}
	}
}

func compareWithScan(t *testing.T, s *State, names []Name, most int) {
	t.Helper()
	all := slices.Collect(s.All)
	scan := func(keep func(*Version) bool) []*Version {
		return slices.DeleteFunc(slices.Clone(all), func(v *Version) bool { return !keep(v) })
	}

	for _, deleted := range []bool{false, true} {
		var newest []*Version
		for _, name := range names {
			versions := scan(func(v *Version) bool { return v.Name == name && (deleted || !v.Deleted) })
			newest = append(newest, versions[max(len(versions)-1, 0):]...)
			for number := Latest; number <= most; number++ {
				var want *Version
				wantCode := SubjectNotFound
				for _, v := range versions {
					if number == Latest || v.Number == number {
						want, wantCode = v, 0
					} else if want == nil {
						wantCode = VersionNotFound
					}
				}
				if got, err := s.Version(name, number, deleted); got != want || codeOf(t, err) != wantCode {
					t.Fatalf("version %d of %v is %v, %v; want %v and the code %d", number, name, got, err, want, wantCode)
				}
			}
		}
		if got := s.Newest(deleted); !slices.Equal(got, newest) {
			t.Fatalf("the newest versions have the ids %v, want %v", idsOf(got), idsOf(newest))
		}
	}

	for _, to := range all {
		want := scan(func(v *Version) bool {
			return slices.ContainsFunc(v.References, func(ref schema.Reference) bool {
				return ref.Version == to.Number && ParseName(ref.Subject, v.Name.Context) == to.Name
			})
		})
		if got := s.referrers(to); !slices.Equal(got, want) {
			t.Fatalf("version %d of %v is referenced by %v, want %v", to.Number, to.Name, idsOf(got), idsOf(want))
		}
	}
}

// Allocations stand for the work, because they do not depend on the machine's load.
func TestOlderVersionsAreNotPrintedAgain(t *testing.T) {
	for format, text := range map[schema.Format]string{
		schema.Avro:     `{"type":"record","name":"R","fields":[{"name":"f%d","type":"int","default":0}]}`,
		schema.Protobuf: `syntax = "proto3"; message M { int32 f%d = 1; }`,
		schema.JSON:     `{"title":"version %d"}`,
	} {
		l, name := &topic{State: NewState("NONE"), t: t}, Name{Subject: "s"}
		version := func(n int) Request {
			r := request(fmt.Sprintf(text, n))
			r.Format = format
			return r
		}
		allocations := func() float64 {
			return testing.AllocsPerRun(3, func() {
				_, _, err := l.Register(name, version(1000))
				assert.NoError(t, err)
			})
		}

		l.apply(l.Register(name, version(0)))
		second := allocations()
		for n := 1; n < 60; n++ {
			l.apply(l.Register(name, version(n)))
		}
		if later := allocations(); later > 2*second {
			t.Errorf("%s: a version after 60 takes %.0f allocations, and the second one %.0f; want at most twice as many", format, later, second)
		}
	}
}
