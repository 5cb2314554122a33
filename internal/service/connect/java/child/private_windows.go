// SPDX-License-Identifier: Apache-2.0

package child

import "io/fs"

// isPrivate relies on the access list of the user's temporary directory.
func isPrivate(fs.FileInfo) bool { return true }
