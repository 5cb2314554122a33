// SPDX-License-Identifier: Apache-2.0

// Package cluster has the commands `gregor cluster` and `gregor doctor`.
package cluster
