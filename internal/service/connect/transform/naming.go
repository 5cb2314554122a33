// SPDX-License-Identifier: Apache-2.0

package transform

// A null in a value stays null, but a key or a directory gets the field's default. ValueToKey and the sinks take that default from
// the schema, which no longer has it after Expr or TimestampConverter, and has it unmasked after MaskField. So these transforms
// compute a field that names the record from the defaults.

import (
	"cmp"
	"slices"
	"strings"

	"gregor/connect"
)

// namingOfSink returns the fields of the value from which a built-in sink makes a directory or a primary key.
func namingOfSink(c connect.Config) []string {
	fields := c.List("partition.field.name")
	if strings.Contains(c.String("timestamp.extractor"), "RecordField") {
		fields = append(fields, cmp.Or(c.String("timestamp.field"), "timestamp"))
	}
	if strings.EqualFold(c.String("pk.mode"), "record_value") {
		fields = append(fields, c.List("pk.fields")...)
	}
	return fields
}

// defaultNamingFields follows the fields that name a record from the end of a valid chain to its start.
func (b *builder) defaultNamingFields(naming []string) {
	for i := len(b.steps) - 1; i >= 0; i-- {
		step := &b.steps[i]
		c := b.config.Prefixed("transforms." + step.Alias + ".")
		keepsNull := c.Has(useDefaults.Name) && !c.Bool(useDefaults.Name)

		var changed []string
		switch strings.TrimPrefix(step.Class, kafkaPackage) {
		case "ValueToKey":
			naming = append(naming, c.List("fields")...)
		case "ReplaceField$Value":
			naming = namesBefore(c.List("renames"), naming)
		case "TimestampConverter$Value":
			changed = []string{c.String("field")}
		case "MaskField$Value":
			changed = c.List("fields")
		}
		changed = slices.DeleteFunc(changed, func(name string) bool { return !slices.Contains(naming, name) })

		if t, ok := step.unconditional().(*exprTransform); ok {
			naming = t.useDefaultsFor(naming)
		} else if len(changed) > 0 && !keepsNull {
			step.Transform = defaulted{step.Transform, changed}
		}
	}
}

// namesBefore undoes the renames of ReplaceField.
func namesBefore(renames, names []string) []string {
	before := slices.Clone(names)
	for _, pair := range renames {
		from, to, _ := strings.Cut(pair, ":")
		if slices.Contains(names, strings.TrimSpace(to)) {
			before = append(before, strings.TrimSpace(from))
		}
	}
	return before
}

// useDefaultsFor lets the assignments of some fields read defaults. It adds the fields that those assignments read.
func (t *exprTransform) useDefaultsFor(fields []string) []string {
	read := slices.Clone(fields)
	for i, a := range t.assignments {
		if !slices.Contains(fields, a.field) {
			continue
		}
		t.assignments[i].usesDefaults = true
		for _, p := range a.Paths() {
			if p.Variable != "value" || len(p.Steps) == 0 {
				continue
			}
			if name, ok := p.Steps[0].(string); ok {
				read = append(read, name)
			}
		}
	}
	return read
}

// defaulted gives some fields of the value their defaults, and then applies a transform.
type defaulted struct {
	transform connect.Transform
	fields    []string
}

func (d defaulted) Apply(r *connect.Record) (bool, error) {
	if v, ok := r.Value.Value.(connect.Struct); ok {
		v.Values = slices.Clone(v.Values) // Records share values.
		for _, name := range d.fields {
			if i := v.Schema.Index(name); i >= 0 {
				v.Values[i] = v.At(i)
			}
		}
		r.Value.Value = v
	}
	return d.transform.Apply(r)
}
