// SPDX-License-Identifier: Apache-2.0

// Package connectors has the subcommands of `gregor connect` that manage connectors through a worker, and
// those that install Java plug-ins.
package connectors
