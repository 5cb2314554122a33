// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"slices"
	"strings"
)

// TopicKeys is the topic property that gives a topic a key index, and may allow conditional appends.
const TopicKeys = "gregor.keys"

// KeyMode is a value of TopicKeys.
type KeyMode uint8

// The values of TopicKeys.
const (
	KeysNone KeyMode = iota
	KeysIndexed
	KeysConditional
)

var keyModeNames = []string{KeysNone: "none", KeysIndexed: "indexed", KeysConditional: "conditional"}

// keysRows are shown only when they are set, because Kafka lacks them.
var keysRows = []Property{
	{
		Name: TopicKeys, Type: String, Default: "none", Importance: Medium, Mode: ClusterWide, Listing: OnlyWhenSet,
		Scope: PolicyScope,
		Valid: oneOf(keyModeNames...),
		Doc:   "`indexed` keeps an index for reads by key, and can be turned on and off at any time. `conditional` also allows conditional appends. It can be chosen only when the topic is created, and fixes the number of partitions. The brokers' defaults of `retention.ms` and `retention.bytes` do not apply to a conditional topic.",
	},
}

// ParseKeyMode reads a stored value of TopicKeys. An empty or unknown value is KeysNone.
func ParseKeyMode(value string) KeyMode {
	return KeyMode(max(0, slices.Index(keyModeNames, strings.TrimSpace(value))))
}

// Indexed tells whether the replicas keep a key index, which those of a conditional topic do too.
func (m KeyMode) Indexed() bool { return m != KeysNone }

// Conditional tells whether the topic allows conditional appends.
func (m KeyMode) Conditional() bool { return m == KeysConditional }

func (m KeyMode) String() string { return keyModeNames[m] }

// IsConditional tells whether a value of TopicKeys allows conditional appends.
func IsConditional(value string) bool { return ParseKeyMode(value).Conditional() }

// ValidateKeysChange checks a change of TopicKeys in a topic that exists. The value of a setting that is not set is empty.
func ValidateKeysChange(from, to string) error {
	switch {
	case IsConditional(from) && !IsConditional(to):
		return errors.New("gregor.keys=conditional cannot be changed or removed, because the topic's writers rely on it")
	case !IsConditional(from) && IsConditional(to):
		return errors.New("gregor.keys=conditional can be chosen only when a topic is created, because a key may already be in " +
			"several partitions. Create a new topic and copy the records, or use gregor.keys=indexed for reads by key")
	}
	return nil
}
