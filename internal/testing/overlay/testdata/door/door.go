// SPDX-License-Identifier: Apache-2.0

// Package door has a rule that the tests of package overlay leave out.
package door

func opens(hasKey bool) bool {
	return hasKey
}
