// SPDX-License-Identifier: Apache-2.0

// Package group has the commands `gregor group` and `gregor streams`.
package group
