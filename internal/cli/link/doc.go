// SPDX-License-Identifier: Apache-2.0

// Package link has the command `gregor link`.
package link
