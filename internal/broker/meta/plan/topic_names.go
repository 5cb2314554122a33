// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol/internaltopic"
)

const maxNameLength = 249 // leaves room for "-<partition>" and a suffix in a file name of 255

// IsInternal is internaltopic.Is.
func IsInternal(topic string) bool { return internaltopic.Is(topic) }

// CheckName tells why a topic cannot have that name: INVALID_TOPIC_EXCEPTION.
func CheckName(name string) error {
	var why string
	switch {
	case name == "":
		why = "the empty string is not allowed"
	case name == "." || name == "..":
		why = "'" + name + "' is not allowed"
	case len(name) > maxNameLength:
		return fail(kerr.InvalidTopicException, "Topic name is invalid: the length of '%s' is longer than the max allowed length %d", name, maxNameLength)
	case !legalCharacters(name):
		why = "'" + name + "' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
	default:
		return nil
	}
	return fail(kerr.InvalidTopicException, "Topic name is invalid: %s", why)
}

func legalCharacters(name string) bool {
	for i := range len(name) {
		switch c := name[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '.', c == '_', c == '-':
		default:
			return false
		}
	}
	return true
}

// topicPartition identifies a partition.
type topicPartition struct {
	topic string
	index int32
}
