// SPDX-License-Identifier: Apache-2.0

// Package builtin lists the connectors of the gregor binary. Importing it links all their drivers.
package builtin

import (
	"slices"

	"gregor/connect"
	"gregor/connect/amqp"
	"gregor/connect/file"
	"gregor/connect/http"
	"gregor/connect/iceberg"
	"gregor/connect/metrics"
	"gregor/connect/mirror"
	"gregor/connect/objects"
	"gregor/connect/scribe"
	"gregor/connect/sql"
	"gregor/connect/syslog"
)

// Plugins returns all built-in connectors.
func Plugins() []connect.Plugin {
	return slices.Concat(file.Plugins(), file.SpoolSources(), syslog.Plugins(), metrics.Plugins(), objects.Plugins(), sql.Plugins(),
		iceberg.Plugins(), amqp.Plugins(), http.Plugins(), scribe.Plugins(), mirror.Plugins())
}
