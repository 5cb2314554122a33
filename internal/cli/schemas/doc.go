// SPDX-License-Identifier: Apache-2.0

// Package schemas has the command `gregor schema`, and the connection of commands to a registry.
package schemas
