// SPDX-License-Identifier: Apache-2.0

package config

import "slices"

// CordonedDirs is the broker property that names the log directories which take no new replicas.
const CordonedDirs = "cordoned.log.dirs"

// CordonsMore tells whether a new value of CordonedDirs has an entry that the old value lacks.
func CordonsMore(old, next string) bool {
	cordoned := SplitList(old)
	return slices.ContainsFunc(SplitList(next), func(dir string) bool { return !slices.Contains(cordoned, dir) })
}
