// SPDX-License-Identifier: Apache-2.0

package route

import (
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"time"

	"gregor/internal/service/console/sheet"
	"gregor/internal/service/console/view"
)

// Export returns the route that downloads any list.
func Export() Route { return Download("export", "the rights of the list", exportList) }

// exportList writes all rows of a list that its filter finds. Sizes are bytes, and durations milliseconds.
func exportList(c *Call, in struct {
	viewRequest
	Format string
}, w io.Writer) error {
	r := c.server.routes[in.Route]
	if r.Kind != KindList || (in.Format != "csv" && in.Format != "xlsx") || len(in.Query.Find) > maxFindLength {
		return Invalid("Name a list, a short filter, and the format csv or xlsx.")
	}
	data, _, err := r.evaluate(c, in.Input)
	if err != nil {
		return err
	}
	var out sheet.Writer
	if in.Format == "csv" {
		out = sheet.NewCSV(w, false)
	} else {
		out = sheet.NewXLSX(w)
	}
	err = writeRows(out, view.Fields(r.Out), reflect.ValueOf(view.All(data, in.Query)))
	return errors.Join(err, out.Close())
}

func writeRows(out sheet.Writer, columns []view.Field, rows reflect.Value) error {
	cells := make([]string, len(columns))
	for i, column := range columns {
		cells[i] = column.Key
	}
	if err := out.Write(cells); err != nil {
		return err
	}
	for row := range rows.Len() {
		for i, column := range columns {
			cells[i] = listCell(reflect.Indirect(rows.Index(row)).FieldByIndex(column.Index).Interface())
		}
		if err := out.Write(cells); err != nil {
			return err
		}
	}
	return nil
}

func listCell(value any) string {
	if at, ok := value.(time.Time); ok && !at.IsZero() {
		return at.UTC().Format(time.RFC3339Nano)
	}
	tree := view.Tree(value)
	if v := reflect.ValueOf(tree); v.Kind() == reflect.String {
		return v.String()
	}
	text, _ := json.Marshal(tree) // A tree always has a JSON form.
	return string(text)
}
