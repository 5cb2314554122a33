// SPDX-License-Identifier: Apache-2.0

package demolake

import (
	"bytes"
	"errors"
	"io"
	"math/big"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// readRows returns a line for each row of a data file.
func readRows(file string, columns []string) (lines []string, err error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	f, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return nil, err
	}
	r := parquet.NewReader(f)
	defer r.Close()

	rows := make([]parquet.Row, 1)
	for range f.NumRows() {
		_, err := r.ReadRows(rows)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}

		texts := make([]string, len(columns))
		for i, name := range columns {
			texts[i] = text(f.Schema(), rows[0], name)
		}
		lines = append(lines, strings.Join(texts, " "))
	}
	return lines, nil
}

// text writes a value as a database does. A column that is younger than the file is null.
func text(schema *parquet.Schema, row parquet.Row, name string) string {
	column, exists := schema.Lookup(name)
	i := slices.IndexFunc(row, func(v parquet.Value) bool { return v.Column() == column.ColumnIndex })
	if !exists || row[i].IsNull() {
		return "NULL"
	}

	value, logical := row[i], column.Node.Type().LogicalType()
	if logical == nil {
		return value.String()
	}

	switch t := logical.Value.(type) {
	case *format.DateType:
		return time.Unix(0, 0).UTC().AddDate(0, 0, int(value.Int32())).Format(time.DateOnly)
	case *format.DecimalType:
		divisor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(t.Scale)), nil)
		return new(big.Rat).SetFrac(unscaled(value), divisor).FloatString(int(t.Scale))
	}
	return value.String()
}

func unscaled(v parquet.Value) *big.Int {
	switch v.Kind() {
	case parquet.Int32:
		return big.NewInt(int64(v.Int32()))
	case parquet.Int64:
		return big.NewInt(v.Int64())
	}

	twosComplement := v.ByteArray()
	n := new(big.Int).SetBytes(twosComplement)
	if bits := 8 * len(twosComplement); n.BitLen() == bits {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(bits)))
	}
	return n
}
