// SPDX-License-Identifier: Apache-2.0

package view

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func asJSON(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

func TestTree(t *testing.T) {
	type inner struct{ HTTPAddr string }
	got := asJSON(Tree(struct {
		inner
		ID          Int64
		IDs         []int
		At          time.Time
		Took, Never time.Duration
		Rate        float64
		Next        *inner
	}{ID: math.MaxInt64, Took: time.Second, Never: -1, Rate: math.NaN()}))
	if want := `{"at":0,"httpAddr":"","id":"9223372036854775807","ids":[],"never":-1,"next":null,"rate":-1,"took":1000}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDiff(t *testing.T) {
	for _, c := range [][3]string{
		{`{"a":[1,{"b":2}]}`, `{"a":[1,{"b":2}]}`, `null`}, {`{"a":[1,{"b":2,"c":0}]}`, `{"a":[1,{"b":3,"c":0}]}`, `{"a":{"1":{"b":[3]}}}`},
		{`{"a":null}`, `{"b":null}`, `[{"b":null}]`}, {`[1,2]`, `[1]`, `[[1]]`}, {`[1,2,3]`, `[2,3,4]`, `[[2,3,4]]`}, {`{"a":{}}`, `{"a":null}`, `{"a":[null]}`},
	} {
		var old, next any
		err := errors.Join(json.Unmarshal([]byte(c[0]), &old), json.Unmarshal([]byte(c[1]), &next))
		var shown Shown
		if got := asJSON(Tree(shown.Update(old))); got != "["+c[0]+"]" {
			t.Errorf("%v: at first %s", c, got)
		}
		if got := asJSON(Tree(shown.Update(next))); got != c[2] || err != nil {
			t.Errorf("%v: got %s, %v", c, got, err)
		}
	}
}

func TestReusedTreesGiveTheSamePatches(t *testing.T) {
	type first struct{ A, B any }
	type second struct{ A, C any }
	random := rand.New(rand.NewPCG(1, 2))
	var value func(depth int) any
	value = func(depth int) any {
		if depth == 0 {
			return []any{nil, 1000, int64(1000), 2000, "", "x", true, 0.5, Int64(7), []int(nil)}[random.IntN(10)]
		}
		a, b := value(depth-1), value(random.IntN(depth))
		shapes := []any{first{a, b}, &first{b, a}, second{a, b}, struct{ A any }{a}, []any{a}, []any{a, b}, map[string]any{"a": a}}
		return shapes[random.IntN(len(shapes))]
	}
	var shown Shown
	last := value(2)
	shown.Update(last)
	for range 5000 {
		next := value(2)
		if got, want := asJSON(Tree(shown.Update(next))), asJSON(diff(Tree(last), Tree(next))); got != want {
			t.Fatalf("from %+v to %+v: got %s, want %s", last, next, got, want)
		}
		last = next
	}
}

func TestUnchangedRowsLeaveNoGarbage(t *testing.T) {
	rows := slices.Repeat([]struct {
		Name string
		Size int64
	}{{"orders", 1 << 40}}, 100)
	var shown Shown
	shown.Update(rows)
	if n := testing.AllocsPerRun(10, func() { shown.Update(&rows) }); n > 5 {
		t.Errorf("%v allocations", n)
	}
}

func TestSelect(t *testing.T) {
	rows := []struct {
		Name  string
		Size  Int64
		State string `find:""`
	}{{"a", math.MaxInt64 - 1, "up"}, {"B", 1, "down"}, {"c", math.MaxInt64, "down"}, {"d", 1, "up"}}
	for want, q := range map[string]Query{
		"4 0 [c a B d]": {Sort: "-size", Count: 9},
		"1 0 [B]":       {Find: " DOWN  b", From: -5, Count: 9},
		"0 0 []":        {Find: "1", From: 3},
		"4 2 [c d]":     {Sort: "unknown", From: math.MaxInt, Count: 2},
		"4 0 [d a]":     {Sort: "size", Count: 2, Hold: []string{"d", "a"}},
		"4 0 [B d]":     {Sort: "size", Count: 2, Hold: []string{"d", "deleted"}},
	} {
		if w := new(Selector).Select(rows, q); fmt.Sprint(w.Total, w.From, w.Keys()) != want {
			t.Errorf("%+v: got %+v, want %s", q, w, want)
		}
	}
}

func TestWindowIsPartOfTheSortedList(t *testing.T) {
	type row struct{ ID, Size int }
	random, s := rand.New(rand.NewPCG(1, 2)), new(Selector)
	for range 500 {
		rows := make([]row, random.IntN(200))
		for i := range rows {
			rows[i] = row{i, random.IntN(20)}
		}
		w := s.Select(rows, Query{Sort: "-size", From: random.IntN(50), Count: random.IntN(30)})
		got := w.Rows.([]row)
		slices.SortStableFunc(rows, func(a, b row) int { return b.Size - a.Size })
		if want := rows[w.From:][:len(got)]; !slices.Equal(got, want) || (len(got) == 0 && len(rows) > 0) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
