// SPDX-License-Identifier: Apache-2.0

package jsondata

import (
	"encoding/json"
	"slices"

	"gregor/connect"
	"gregor/internal/base/jsontext"
	"gregor/internal/service/connect/convert/values"
)

// Object is a JSON object that keeps the order of its members. Schemas are read and written as such.
type Object []Member

// Member is a member of an Object.
type Member struct {
	Name  string
	Value any
}

// Raw is JSON text that Document writes as it is.
type Raw []byte

// Set adds a member or replaces its value.
func (o *Object) Set(name string, v any) {
	if i := o.index(name); i >= 0 {
		(*o)[i].Value = v
	} else {
		*o = append(*o, Member{name, v})
	}
}

// SetText is Set unless the text is empty.
func (o *Object) SetText(name, text string) {
	if text != "" {
		o.Set(name, text)
	}
}

func (o Object) index(name string) int {
	return slices.IndexFunc(o, func(m Member) bool { return m.Name == name })
}

// Has reports whether the member exists, even with the value null.
func (o Object) Has(name string) bool { return o.index(name) >= 0 }

// Get returns the value of a member, or nil.
func (o Object) Get(name string) any {
	if i := o.index(name); i >= 0 {
		return o[i].Value
	}
	return nil
}

// Get returns the value of a member if it is a T, or else T's zero value.
func Get[T any](o Object, name string) T {
	v, _ := o.Get(name).(T)
	return v
}

// Text returns the value of a member if it is a string.
func (o Object) Text(name string) string { return Get[string](o, name) }

// Int returns the value of a member if it is an integer.
func (o Object) Int(name string) int64 {
	n, _ := Get[json.Number](o, name).Int64()
	return n
}

// Params returns the value of a member as the parameters of a schema.
func (o Object) Params(name string) map[string]string {
	members := Get[Object](o, name)
	if len(members) == 0 {
		return nil
	}
	params := make(map[string]string, len(members))
	for _, m := range members {
		params[m.Name] = values.Literal(m.Value)
	}
	return params
}

// SetParams is the inverse of Params. The scale comes first, as in Java.
func (o *Object) SetParams(name string, params map[string]string) {
	var members Object
	members.SetText(connect.ScaleParam, params[connect.ScaleParam])
	for _, key := range values.SortedKeys(nil, params) {
		members.Set(key, params[key])
	}
	if len(members) > 0 {
		o.Set(name, members)
	}
}

// ParseDocument reads JSON as Object, []any, string, json.Number, bool and nil.
func ParseDocument(text string) (any, error) {
	d := decoder{scanner: newScanner(text)}
	v, err := d.document()
	if err != nil {
		return nil, err
	}
	return v, d.End()
}

func (d *decoder) document() (any, error) {
	switch d.Peek() {
	case '{':
		o := Object{}
		err := d.Object(func(name string) error {
			v, err := d.document()
			o = append(o, Member{name, v})
			return err
		})
		return o, err
	case '[':
		list := []any{}
		err := d.Array(func() error {
			v, err := d.document()
			list = append(list, v)
			return err
		})
		return list, err
	case '"', 't', 'f', 'n':
		return d.value(nil)
	}
	text, _, err := d.Number("a value")
	return json.Number(text), err
}

// Document is the inverse of ParseDocument. It also takes Raw and Go's numbers.
func Document(v any) string { return string(appendDocument(nil, v)) }

func appendDocument(dst []byte, v any) []byte {
	switch v := v.(type) {
	case Object:
		dst = append(dst, '{')
		for i, m := range v {
			dst = jsontext.AppendQuoted(comma(dst, i), m.Name)
			dst = append(dst, ':')
			dst = appendDocument(dst, m.Value)
		}
		return append(dst, '}')
	case []any:
		dst = append(dst, '[')
		for i, e := range v {
			dst = appendDocument(comma(dst, i), e)
		}
		return append(dst, ']')
	case string:
		return jsontext.AppendQuoted(dst, v)
	case Raw:
		return append(dst, v...)
	}
	if written, err := appendScalar(dst, v); err == nil {
		return written
	}
	return append(dst, "null"...)
}
