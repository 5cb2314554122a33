// SPDX-License-Identifier: Apache-2.0

package memory

// SystemLimit returns the memory that the system allows this process. Until go.mod has the library that reads the cgroup's
// limit, it is assumed, and only gregor.memory.bytes sets another.
func SystemLimit() (int64, Source) { return assumedLimit, Assumed }
