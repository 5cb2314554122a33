// SPDX-License-Identifier: Apache-2.0

// Package demolake queries a small Iceberg table in a directory, so that the examples need no query engine. It takes the steps of
// any reader: metadata, manifests, delete files, data files. It knows only flat columns.
package demolake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/twmb/avro/ocf"

	"gregor/internal/base/wait"
)

// Await returns when [Query] gives the rows that are wanted.
func Await(ctx context.Context, want []string, dir string, columns ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()

	for {
		got, err := Query(dir, columns...) // It fails until the sink has created the table.
		if err == nil && slices.Equal(got, want) {
			return nil
		}
		if stopped := wait.Sleep(ctx, 100*time.Millisecond); stopped != nil {
			return errors.Join(fmt.Errorf("the Iceberg table has %q instead of %q: %w", got, want, stopped), err)
		}
	}
}

// position is a row of a delete file.
type position struct {
	File string `parquet:"file_path"`
	Row  int64  `parquet:"pos"`
}

// Query returns some columns of the current rows, as sorted lines.
func Query(dir string, columns ...string) (lines []string, err error) {
	dataFiles, deleteFiles, err := currentFiles(dir)
	if err != nil {
		return nil, err
	}

	isDeleted := map[position]bool{}
	for _, file := range deleteFiles {
		positions, err := parquet.ReadFile[position](path(file))
		if err != nil {
			return nil, err
		}
		for _, p := range positions {
			isDeleted[p] = true
		}
	}

	for _, file := range dataFiles {
		rows, err := readRows(path(file), columns)
		if err != nil {
			return nil, err
		}
		for i, line := range rows {
			if !isDeleted[position{file, int64(i)}] {
				lines = append(lines, line)
			}
		}
	}
	slices.Sort(lines)
	return lines, nil
}

func path(location string) string { return strings.TrimPrefix(location, "file://") }

func currentFiles(dir string) (dataFiles, deleteFiles []string, err error) {
	list, err := manifestList(dir)
	if err != nil {
		return nil, nil, err
	}
	manifests, err := readAvro[struct {
		Path string `json:"manifest_path"`
	}](list)
	if err != nil {
		return nil, nil, err
	}

	const removed, data = 2, 0
	for _, manifest := range manifests {
		entries, err := readAvro[entry](manifest.Path)
		if err != nil {
			return nil, nil, err
		}
		for _, e := range entries {
			switch {
			case e.Status == removed:
			case e.File.Content == data:
				dataFiles = append(dataFiles, e.File.Path)
			default:
				deleteFiles = append(deleteFiles, e.File.Path)
			}
		}
	}
	return dataFiles, deleteFiles, nil
}

// entry is a row of a manifest.
type entry struct {
	Status int32 `json:"status"`
	File   struct {
		Content int32  `json:"content"`
		Path    string `json:"file_path"`
	} `json:"data_file"`
}

// manifestList returns that of the current snapshot.
func manifestList(dir string) (string, error) {
	version, err := os.ReadFile(filepath.Join(dir, "metadata", "version-hint.text"))
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(filepath.Join(dir, "metadata", "v"+strings.TrimSpace(string(version))+".metadata.json"))
	if err != nil {
		return "", err
	}

	var metadata struct {
		Current   int64 `json:"current-snapshot-id"`
		Snapshots []struct {
			ID   int64  `json:"snapshot-id"`
			List string `json:"manifest-list"`
		}
	}
	if err := json.Unmarshal(text, &metadata); err != nil {
		return "", err
	}
	for _, s := range metadata.Snapshots {
		if s.ID == metadata.Current {
			return s.List, nil
		}
	}
	return "", errors.New("the table has no snapshot yet")
}

// readAvro goes through JSON, which lets T name only the fields that it needs.
func readAvro[T any](location string) (records []T, err error) {
	f, err := os.Open(path(location))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r, err := ocf.NewReader(f)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	for {
		var fields map[string]any
		err := r.Decode(&fields)
		if errors.Is(err, io.EOF) {
			return records, nil
		}
		if err != nil {
			return nil, err
		}

		var record T
		text, err := json.Marshal(fields)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(text, &record); err != nil {
			return nil, err
		}
		records = append(records, record)
	}
}
