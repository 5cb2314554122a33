// SPDX-License-Identifier: Apache-2.0

// Package admin asks a cluster about groups, offsets, transactions, quotas and users, and changes them.
// The commands, Kafka's tools, the console and the gateway call it and only format its results, so that
// they agree on what a hanging transaction or the lag of a group is.
//
// An error code of a response becomes an error that matches its kerr value in errors.Is.
package admin
