// SPDX-License-Identifier: Apache-2.0

package record

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
	"gregor/internal/service/connect/expr"
	"gregor/internal/service/console/view"
)

const previewBytes = 512

// Excerpt is the beginning of decoded data.
type Excerpt struct {
	Format    Format
	Text      string
	Truncated bool
}

// Excerpt returns at most limit bytes.
func (d Data) Excerpt(limit int) Excerpt {
	text, truncated := d.Show(limit)
	return Excerpt{d.Format, text, truncated}
}

// Preview is a record in a list.
type Preview struct {
	Partition  int32
	Offset     view.Int64
	Time       int64
	Key, Value Excerpt
	Cells      []string // of Columns
}

// Preview returns what a list shows of a record.
func (f *Filter) Preview(r *kgo.Record) Preview {
	cells := f.cells(r)
	for i, cell := range cells {
		cells[i], _ = Data{Bytes: []byte(cell)}.Show(previewBytes)
	}
	return Preview{
		Partition: r.Partition, Offset: view.Int64(r.Offset), Time: r.Timestamp.UnixMilli(),
		Key: f.Key(r).Excerpt(previewBytes), Value: f.Value(r).Excerpt(previewBytes), Cells: cells,
	}
}

const (
	maxFields     = 500
	maxFieldSteps = 8
	maxFieldPath  = 200
)

// Fields is a set of paths, for completing a filter.
type Fields map[string]bool

// Add adds the paths of a record.
func (f Fields) Add(d *Decoder, r *kgo.Record) {
	for variable, data := range map[string]Data{"key": d.Key(r), "value": d.Value(r)} {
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
