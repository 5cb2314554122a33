// SPDX-License-Identifier: Apache-2.0

// Package segments has the command `gregor log`, which reads the segment files of a data directory.
package segments
