// SPDX-License-Identifier: Apache-2.0

package source

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"gregor/connect"
	"gregor/connect/sql/internal/cursor"
	"gregor/connect/sql/internal/database"
)

// keyColumns are the indexes of the columns by which new rows are found.
type keyColumns struct {
	id    int // -1 for none
	times []int
	zone  *time.Location // It applies to the timestamps, which the database compares by their text.
}

// keyNames are the names of the key columns. An empty id stands for the auto-increment column.
type keyNames struct {
	id    string
	times []string
}

func findKeyNames(c connect.Config, table database.Table) (names keyNames, err error) {
	if usesID(c) {
		var general []string
		if c.Has("incrementing.column.name") {
			general = []string{c.String("incrementing.column.name")}
		}
		ids, err := mappedColumns(c, idMapping, table, general)
		if err != nil {
			return names, err
		}
		names.id = strings.Join(ids, "")
	}
	if usesTimestamp(c) {
		names.times, err = mappedColumns(c, timeMapping, table, c.List("timestamp.column.name"))
	}
	return names, err
}

func findKeyColumns(c connect.Config, names keyNames, columns []database.Column, requireNotNull bool) (k keyColumns, err error) {
	k.id = -1
	if usesID(c) {
		if k.id, err = findID(columns, names.id); err != nil {
			return k, err
		}
	}
	for _, name := range names.times {
		i := findQualified(columns, name)
		if i < 0 || columns[i].Type != database.Timestamp {
			return k, fmt.Errorf("it has no timestamp column %q (timestamp.column.name)", name)
		}
		k.times = append(k.times, i)
		if k.zone == nil || columns[i].Variant != database.Instant {
			k.zone = columns[i].Zone
		}
	}
	notNull := func(i int) bool { return columns[i].NotNull }
	if requireNotNull && ((k.id >= 0 && !notNull(k.id)) || (len(k.times) > 0 && !slices.ContainsFunc(k.times, notNull))) {
		return k, errors.New("its id or timestamp may be NULL, and such rows are never read; make the column NOT NULL or set validate.non.null=false")
	}
	return k, nil
}

func findID(columns []database.Column, name string) (int, error) {
	if name == "" {
		if i := slices.IndexFunc(columns, func(c database.Column) bool { return c.AutoIncrement }); i >= 0 {
			return i, nil
		}
		return 0, errors.New("it has no auto-increment column; set incrementing.column.name")
	}
	isWhole := func(c database.Column) bool {
		return c.Type.IsInteger() || (c.Type == database.Decimal && c.Scale == 0)
	}
	if i := findQualified(columns, name); i >= 0 && isWhole(columns[i]) {
		return i, nil
	}
	return 0, fmt.Errorf("it has no integer column %q (incrementing.column.name)", name)
}

// findQualified also accepts a name such as o.id, as configurations with a join have.
func findQualified(columns []database.Column, name string) int {
	if i := database.Find(columns, name); i >= 0 {
		return i
	}
	return database.Find(columns, name[strings.LastIndexByte(name, '.')+1:])
}

// countInstants returns how many of the timestamp columns are independent of a time zone.
func (k keyColumns) countInstants(columns []database.Column) (n int) {
	for _, i := range k.times {
		if columns[i].Variant == database.Instant {
			n++
		}
	}
	return n
}

func (k keyColumns) read(row [][]byte) (r cursor.Row, err error) {
	r.ID = -1
	if k.id >= 0 {
		if r.ID, err = strconv.ParseInt(string(row[k.id]), 10, 64); err != nil {
			return r, fmt.Errorf("incrementing column: %w", err)
		}
	}
	for _, i := range k.times {
		if row[i] != nil {
			t, err := database.ParseTimestamp(string(row[i]), k.zone)
			r.Time, r.Hash = t.UnixMicro(), hash(row)
			return r, err
		}
	}
	return r, nil
}

func hash(row [][]byte) uint64 {
	digest := xxhash.New()
	var buffer [binary.MaxVarintLen64]byte
	for _, value := range row {
		length := int64(len(value))
		if value == nil {
			length = -1
		}
		_, _ = digest.Write(binary.AppendVarint(buffer[:0], length))
		_, _ = digest.Write(value)
	}
	return digest.Sum64()
}
