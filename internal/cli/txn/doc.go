// SPDX-License-Identifier: Apache-2.0

// Package txn has the command `gregor txn`.
package txn
