// SPDX-License-Identifier: Apache-2.0

package linkstatus

import (
	"slices"
	"strings"
)

// An exclusion is sent and stored among the patterns of a link, as a negative lookahead. Go's regular expressions have none,
// so a release that does not know exclusions reports an error instead of copying what is excluded.
const exclusionPrefix, exclusionSuffix = "(?!", ")"

// JoinPatterns returns the patterns and the exclusions as one list.
func JoinPatterns(included, excluded []string) []string {
	all := slices.Clone(included)
	for _, pattern := range excluded {
		all = append(all, exclusionPrefix+pattern+exclusionSuffix)
	}
	return all
}

// SplitPatterns is the reverse of JoinPatterns.
func SplitPatterns(all []string) (included, excluded []string) {
	for _, pattern := range all {
		if strings.HasPrefix(pattern, exclusionPrefix) && strings.HasSuffix(pattern, exclusionSuffix) {
			excluded = append(excluded, pattern[len(exclusionPrefix):len(pattern)-len(exclusionSuffix)])
		} else {
			included = append(included, pattern)
		}
	}
	return included, excluded
}
