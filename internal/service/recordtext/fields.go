// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
	"gregor/internal/service/connect/expr"
)

const (
	maxFields     = 500
	maxFieldSteps = 8
	maxFieldPath  = 200
)

// Fields is a set of paths, for completing a filter.
type Fields map[string]bool

// Add adds the paths of a record.
func (f Fields) Add(d *Decoder, r *kgo.Record) {
	for variable, data := range map[string]Data{"key": d.masked(r, true, forFields), "value": d.masked(r, false, forFields)} {
		if data.IsJSON {
			f.walk(variable, nil, data.Bytes)
		}
	}
	for _, h := range r.Headers[:min(len(r.Headers), maxFields/10)] {
		f.walk("headers", []any{h.Key}, nil)
	}
}

func (f Fields) walk(variable string, steps []any, text []byte) {
	path := expr.Path{Variable: variable, Steps: steps}.String()
	if len(f) >= maxFields || len(steps) > maxFieldSteps || len(path) > maxFieldPath {
		return
	}
	if !isContainer(text) {
		f[path] = true
		return
	}
	for name, value := range jsontext.Items(text) {
		if name == nil {
			f.walk(variable, append(slices.Clip(steps), int64(0)), value)
			return
		}
		f.walk(variable, append(slices.Clip(steps), string(jsontext.Unquote(name))), value)
	}
}
