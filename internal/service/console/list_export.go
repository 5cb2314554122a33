// SPDX-License-Identifier: Apache-2.0

package console

import (
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"time"

	"gregor/internal/service/console/sheet"
	"gregor/internal/service/console/view"
)

// exportList writes all rows of a list that its filter finds. Sizes are bytes, and durations milliseconds.
func exportList(c *call, in struct {
	viewRequest
	Format string
}, w io.Writer) error {
	r := routeTable()[in.Route]
	if r.kind != "list" || in.Format != "csv" && in.Format != "xlsx" || len(in.Query.Find) > maxFindLength {
		return invalid("Name a list, a short filter, and the format csv or xlsx.")
	}
	data, _, err := c.evaluate(r, in.Input)
	if err != nil {
		return err
	}
	var out sheet.Writer
	if in.Format == "csv" {
		out = sheet.NewCSV(w, false)
	} else {
		out = sheet.NewXLSX(w)
	}
	columns, rows := view.Fields(r.out), reflect.ValueOf(view.All(data, in.Query))
	cells := make([]string, len(columns))
	for i, column := range columns {
		cells[i] = column.Key
	}
	err = out.Write(cells)
	for row := 0; row < rows.Len() && err == nil; row++ {
		for i, column := range columns {
			cells[i] = listCell(reflect.Indirect(rows.Index(row)).FieldByIndex(column.Index).Interface())
		}
		err = out.Write(cells)
	}
	return errors.Join(err, out.Close())
}

func listCell(value any) string {
	if at, ok := value.(time.Time); ok && !at.IsZero() {
		return at.UTC().Format(time.RFC3339Nano)
	}
	tree := view.Tree(value)
	if v := reflect.ValueOf(tree); v.Kind() == reflect.String {
		return v.String()
	}
	text, _ := json.Marshal(tree) // a tree is always JSON
	return string(text)
}
