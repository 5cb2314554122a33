// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/parquet-go/parquet-go"

	"gregor/internal/base/wait"
)

// table reads just enough of an Iceberg table for this example. A real reader, such as PyIceberg, follows its manifests.
type table struct {
	dir   string
	shown int // is the number of rows that have been printed
}

type row struct {
	ID     int32  `parquet:"id"`
	Name   string `parquet:"name"`
	Points *int32 `parquet:"points,optional"`
	Change struct {
		Operation string `parquet:"op"`
		Offset    int64  `parquet:"offset,optional"`
	} `parquet:"_cdc"`
}

// show waits until the table has committed a number of rows, and prints the new ones.
func (t *table) show(ctx context.Context, out io.Writer, count int) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	for t.committed() < count {
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("the Iceberg table has %d of %d rows: %w", t.committed(), count, err)
		}
	}

	rows, err := t.rows()
	if err != nil {
		return err
	}
	for _, r := range rows[t.shown:] {
		points := "NULL"
		if r.Points != nil {
			points = fmt.Sprint(*r.Points)
		}
		fmt.Fprintln(out, "  iceberg:", r.Change.Operation, r.ID, r.Name, points)
	}
	t.shown = len(rows)
	return nil
}

// committed returns the rows of the newest snapshot, and 0 as long as that cannot be read.
func (t *table) committed() int {
	version, _ := os.ReadFile(filepath.Join(t.dir, "metadata", "version-hint.text"))
	text, _ := os.ReadFile(filepath.Join(t.dir, "metadata", "v"+string(version)+".metadata.json"))

	var metadata struct {
		Snapshots []struct {
			Summary struct {
				Rows int `json:"total-records,string"`
			}
		}
	}
	if json.Unmarshal(text, &metadata) != nil || len(metadata.Snapshots) == 0 {
		return 0
	}
	return metadata.Snapshots[len(metadata.Snapshots)-1].Summary.Rows
}

func (t *table) rows() (all []row, err error) {
	files, _ := fs.Glob(os.DirFS(t.dir), "data/*.parquet") // The pattern is valid.
	for _, file := range files {
		rows, err := parquet.ReadFile[row](filepath.Join(t.dir, file))
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}

	slices.SortFunc(all, func(a, b row) int { return cmp.Compare(a.Change.Offset, b.Change.Offset) })
	return all, nil
}
