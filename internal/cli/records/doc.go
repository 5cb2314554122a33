// SPDX-License-Identifier: Apache-2.0

// Package records has the commands that send and read records: `gregor produce`, `consume`, `topic copy` and `perf`.
package records
