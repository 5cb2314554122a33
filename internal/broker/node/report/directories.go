// SPDX-License-Identifier: Apache-2.0

package report

import (
	"path/filepath"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/activity"
)

// directories never waits for a disk.
func (r *Reporter) directories() activity.Directories {
	all := activity.Directories{WithoutLog: len(r.cfg.Table.WithoutLog())}
	for _, d := range r.cfg.Table.MissingDirs() {
		all.MissingDirs = append(all.MissingDirs, activity.MissingDir{
			ID: meta.FormatUUID(d.ID), Path: r.cfg.Dirs.PathOf(d.ID), HeldBack: len(d.HeldBack), Copying: d.Copying,
		})
	}

	for _, d := range r.cfg.Dirs.Hosting() {
		path, err := filepath.Abs(d.Path())
		if err != nil {
			continue
		}
		if d.LastUsage().NoInodes {
			all.WithoutInodes = append(all.WithoutInodes, path)
		}
		if r.cfg.KeepsKafkasFiles != nil && r.cfg.KeepsKafkasFiles(d.Path()) {
			all.TakenOver = append(all.TakenOver, path)
		}
	}
	return all
}
