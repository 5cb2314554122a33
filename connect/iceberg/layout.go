// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"fmt"

	"gregor/connect"
	"gregor/connect/iceberg/internal/rows"
	"gregor/connect/iceberg/internal/schema"
	"gregor/connect/iceberg/internal/table"
)

// This file has the differences between the layouts of tables. The settings choose the layout of a
// new table. An existing table keeps its own. See docs/formats/versions.md.

// setLayout moves the identifier and the source of the partitions to top-level columns.
func setLayout(o *table.Options, c connect.Config) {
	o.Version = c.Int(layoutSetting)
	if o.Version == 1 {
		return
	}

	if len(o.Key) > 0 {
		o.Identifier = schema.Path{rows.RowKeyColumn}
	}
	if len(o.PartitionBy) > 0 {
		o.PartitionBy = schema.Path{rows.RecordTimeColumn}
	}
}

// renewMapper makes a mapper for the table as it now is.
func (w *topicWriter) renewMapper() {
	c, columns := w.task.config, w.table.Columns()
	o := rowOptions(c)
	o.PartitionNames = w.table.PartitionNames()
	o.IsFirstLayout = w.table.Version() == 1
	o.Overflows = !o.IsFirstLayout || c.String(rows.OverflowSetting) == "all"

	if !o.IsFirstLayout {
		_, _, hasTime := schema.Find(columns, schema.Path{rows.RecordTimeColumn})
		getsTime := columns == nil && c.String(periodSetting) != "none" && !c.Has(timeFieldSetting)
		o.CopiesKey, o.CopiesTime = w.upserts, hasTime || getsTime
	}

	w.mapper, w.mapsForTable = rows.NewMapper(o), columns != nil
	clear(w.shapes)
}

// misfit blames a record that the table's columns cannot hold.
func misfit(change rows.Change, err error) badRecord {
	if change.CanOverflow {
		err = fmt.Errorf("%w; to go on with this table, set %s=all, which keeps such values in the column %s",
			err, rows.OverflowSetting, rows.OverflowColumn)
	}
	return badRecord{err}
}
