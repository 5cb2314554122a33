// SPDX-License-Identifier: Apache-2.0

package plan

// FollowsSource tells whether a link keeps this setting of a mirror as the source has it, and so undoes other changes.
func FollowsSource(setting string) bool { return !isLocalKey(setting) }
