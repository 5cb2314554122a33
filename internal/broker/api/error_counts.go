// SPDX-License-Identifier: Apache-2.0

package api

import (
	"reflect"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// errorCounter counts the errors in responses: top-level ones and those of topics, partitions and
// other elements.
//
// It finds them by reflection, with one errorPlan for each type.
type errorCounter struct {
	report func(key, code int16, n int)
	plans  sync.Map // reflect.Type to *errorPlan
}

// errorPlan has the fields of a struct that are or contain error codes.
type errorPlan struct {
	codes  []int // indices of error code fields
	nested []nestedErrors
}

type nestedErrors struct {
	field int
	slice bool
	plan  *errorPlan
}

// plan returns the plan of a struct type; nil if it has no error codes.
func (t *errorCounter) plan(of reflect.Type) *errorPlan {
	if p, ok := t.plans.Load(of); ok {
		return p.(*errorPlan)
	}
	var p errorPlan
	for i := range of.NumField() {
		f := of.Field(i)
		switch kind := f.Type.Kind(); {
		case kind == reflect.Int16 && (f.Name == "ErrorCode" || f.Name == "PartitionErrorCode"):
			p.codes = append(p.codes, i)
		case kind == reflect.Struct:
			if sub := t.plan(f.Type); sub != nil {
				p.nested = append(p.nested, nestedErrors{i, false, sub})
			}
		case kind == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
			if sub := t.plan(f.Type.Elem()); sub != nil {
				p.nested = append(p.nested, nestedErrors{i, true, sub})
			}
		}
	}
	found := &p
	if len(p.codes)+len(p.nested) == 0 {
		found = nil
	}
	t.plans.Store(of, found)
	return found
}

// count reports the errors in a response.
func (t *errorCounter) count(key int16, resp kmsg.Response) {
	v := reflect.ValueOf(resp).Elem()
	p := t.plan(v.Type())
	if p == nil {
		return
	}
	var seen []int16
	p.collect(v, &seen)
	if len(seen) == 0 {
		return
	}
	slices.Sort(seen)
	for i := 0; i < len(seen); {
		n := 1
		for i+n < len(seen) && seen[i+n] == seen[i] {
			n++
		}
		t.report(key, seen[i], n)
		i += n
	}
}

func (p *errorPlan) collect(v reflect.Value, seen *[]int16) {
	for _, i := range p.codes {
		if code := v.Field(i).Int(); code != 0 {
			*seen = append(*seen, int16(code))
		}
	}
	for _, n := range p.nested {
		f := v.Field(n.field)
		if !n.slice {
			n.plan.collect(f, seen)
			continue
		}
		for i := range f.Len() {
			n.plan.collect(f.Index(i), seen)
		}
	}
}
