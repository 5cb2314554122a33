// SPDX-License-Identifier: Apache-2.0

package logdirs

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/storage"
	"gregor/internal/testing/assert"
)

func TestPlaceCopies(t *testing.T) {
	t.Parallel()
	large, small, medium := storage.Name{Topic: "large"}, storage.Name{Topic: "small"}, storage.Name{Topic: "medium"}
	copies := []Copy{{large, 120}, {small, 40}, {medium, 100}}
	free := func(bytes int64) vfs.Usage { return vfs.Usage{Total: 1000, Free: bytes} }
	type places = map[storage.Name]int
	for _, c := range []struct {
		name     string
		disks    []vfs.Usage
		underWay int64
		want     places
	}{
		{"all fit", []vfs.Usage{free(500)}, 0, places{small: 0, medium: 0, large: 0}},
		{"the smallest come first", []vfs.Usage{free(350)}, 50, places{small: 0, medium: 0}},
		{"earlier copies need the room", []vfs.Usage{free(500)}, 300, places{small: 0}},
		{"two directories may share a disk", []vfs.Usage{free(350), free(350)}, 0, places{small: 0, medium: 1}},
		{"one disk is nearly full", []vfs.Usage{free(99), free(900)}, 0, places{small: 1, medium: 1, large: 1}},
		{"no inodes", []vfs.Usage{{Total: 1000, Free: 900, NoInodes: true}}, 0, places{}},
		{"unknown usage", []vfs.Usage{{}}, 0, places{}},
	} {
		assert.Equal(t, c.name, PlaceCopies(copies, c.disks, c.underWay), c.want)
	}
}
