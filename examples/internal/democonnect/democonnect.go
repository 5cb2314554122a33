// SPDX-License-Identifier: Apache-2.0

// Package democonnect runs the connectors of an example.
package democonnect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/worker"
	"gregor/examples/internal/demo"
)

// Worker returns a part of an example that runs connectors in a standalone worker.
func Worker(e *demo.Env, plugins []connect.Plugin, connectors ...connect.Config) func(context.Context) error {
	return func(ctx context.Context) error {
		config := worker.Config{Plugins: plugins, Properties: map[string]string{
			"bootstrap.servers": strings.Join(e.Brokers, ","), "listeners": "http://127.0.0.1:0", "key.converter": "StringConverter",
			"offset.storage.file.filename": filepath.Join(e.Dir, "offsets"), "offset.flush.interval.ms": "500",
		}}
		for _, c := range connectors {
			file := filepath.Join(e.Dir, c["name"]+".json")
			text, err := json.Marshal(c)
			if err := errors.Join(err, os.MkdirAll(e.Dir, 0o700), os.WriteFile(file, text, 0o600)); err != nil {
				return err
			}
			config.ConnectorFiles = append(config.ConnectorFiles, file)
		}
		return worker.Run(ctx, config)
	}
}

// Every returns a part of an example that calls f repeatedly.
func Every(interval time.Duration, f func() error) func(context.Context) error {
	return func(ctx context.Context) (err error) {
		for tick := time.Tick(interval); err == nil; err = f() {
			select {
			case <-tick:
			case <-ctx.Done():
				return nil
			}
		}
		return err
	}
}

// Archive returns the directory for a sink: the given one, or a temporary one.
func Archive(e *demo.Env, dir string) string { return cmp.Or(dir, filepath.Join(e.Dir, "archive")) }

// ShowFiles returns a part of an example that prints the names of new files below a directory.
func ShowFiles(e *demo.Env, dir string) func(context.Context) error {
	shown := map[string]bool{}
	return Every(200*time.Millisecond, func() error {
		return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() && !shown[path] { // the sink creates dir with its first file
				shown[path] = true
				fmt.Fprintln(e.Out, "wrote", path)
			}
			return nil
		})
	})
}
