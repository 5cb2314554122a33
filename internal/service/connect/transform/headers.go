// SPDX-License-Identifier: Apache-2.0

package transform

import (
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/convert/jsondata"
)

func dropHeaders() []connect.Plugin {
	return onRecord("DropHeaders", "Removes headers.", newDropHeaders, requiredList("headers", "The names of the headers to remove."))
}

func newDropHeaders(c connect.Config) (change, error) {
	names := c.List("headers")
	listed := func(h connect.Header) bool { return slices.Contains(names, h.Key) }
	return func(r *connect.Record) error {
		if slices.ContainsFunc(r.Headers, listed) {
			r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), listed)
		}
		return nil
	}, nil
}

func insertHeader() []connect.Plugin {
	return onRecord("InsertHeader", "Adds a header with a constant value.", newInsertHeader,
		required("header", "The name of the header."),
		connect.Setting{Name: "value.literal", Importance: "HIGH", Doc: "The value of the header. It must be set, but may be empty."})
}

func newInsertHeader(c connect.Config) (change, error) {
	if _, ok := c["value.literal"]; !ok {
		return nil, connect.InvalidSetting("value.literal", "it must be set")
	}
	header := connect.Header{Key: c.String("header"), Data: jsondata.Guess(c.String("value.literal"))}
	return func(r *connect.Record) error {
		r.Headers = append(slices.Clip(r.Headers), header)
		return nil
	}, nil
}

func headerFrom() []connect.Plugin {
	return onKeyOrValue("HeaderFrom", "Copies or moves fields into headers.", newHeaderFrom,
		requiredList("fields", "The fields to copy or move."),
		requiredList("headers", "The name of the header for each field."),
		connect.Setting{Name: "operation", Required: true, OneOf: []string{"move", "copy"}, Doc: "Whether the fields are removed or stay."},
		useDefaults)
}

func newHeaderFrom(c connect.Config) (edit, error) {
	fields, names := c.List("fields"), c.List("headers")
	if len(fields) != len(names) {
		return nil, connect.InvalidSetting("headers", "%d fields need as many headers, found %d", len(fields), len(names))
	}
	move, remove := c.String("operation") == "move", selection{exclude: fields}.edit(c)
	defaults := c.Bool(useDefaults.Name)
	return func(r *connect.Record, d connect.Data) (connect.Data, error) {
		if d.Value == nil {
			return d, noFields("struct or a map", nil)
		}
		headers := slices.Grow(slices.Clip(r.Headers), len(fields))
		for i, name := range names {
			field, err := path(fields[i:i+1]).get(d, defaults)
			if err != nil {
				return d, err
			}
			headers = append(headers, connect.Header{Key: name, Data: field})
		}
		r.Headers = headers
		if move {
			return remove(r, d)
		}
		return d, nil
	}, nil
}
