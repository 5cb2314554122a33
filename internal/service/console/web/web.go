// SPDX-License-Identifier: Apache-2.0

// Package web contains the console's page: its sources in src, and in dist what `make console` builds
// from them.
package web

import (
	"embed"
)

// Files has the folder dist.
//
//go:embed all:dist
var Files embed.FS
