// SPDX-License-Identifier: Apache-2.0

package config

import (
	"strconv"
	"strings"
)

// The metadata stores a value as the client has spelled it, such as " TRUE" or "+02". Code that reads a stored value without a
// typed view uses the functions of this file, which accept the same spellings as Property.Parse.

// IsTrue tells whether the value of a boolean property is true.
func IsTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// IsFalse tells whether the value of a boolean property is false. A missing value is neither true nor false.
func IsFalse(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "false") }

// Text returns the value of a property of the type string.
func Text(value string) string { return strings.TrimSpace(value) }

// Integer returns the value of a property of the type short, int or long.
func Integer(value string) (n int64, ok bool) {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	return n, err == nil
}

// ListsReplica tells whether a list of throttled replicas includes the replica of a partition on a broker.
func ListsReplica(list string, partition, broker int32) bool {
	is := func(text string, want int32) bool {
		n, ok := Integer(text)
		return ok && n == int64(want)
	}
	for item := range strings.SplitSeq(list, ",") {
		listedPartition, listedBroker, isPair := strings.Cut(item, ":")
		if strings.TrimSpace(item) == "*" || (isPair && is(listedPartition, partition) && is(listedBroker, broker)) {
			return true
		}
	}
	return false
}
