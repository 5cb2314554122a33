// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package blockdev

import "io/fs"

// Of returns nil, because only the counters of Linux are read.
func Of(fs.FileInfo) Device { return nil }
