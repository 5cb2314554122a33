// SPDX-License-Identifier: Apache-2.0

// Package dlq has the settings by which a topic takes the dead letters of share groups (KIP-1191). The
// broker applies the rules before it writes, and the tools apply them to warn in advance.
package dlq

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config"
)

// The settings of a group, of a topic, and of the brokers.
const (
	GroupTopic       = "errors.deadletterqueue.topic.name"
	GroupCopies      = "errors.deadletterqueue.copy.record.enable"
	TopicEnable      = "errors.deadletterqueue.group.enable"
	BrokerPrefix     = "errors.deadletterqueue.topic.name.prefix"
	BrokerAutoCreate = "errors.deadletterqueue.auto.create.topics.enable"
)

// RedriveSuffix makes the name of the group whose offsets say which dead letters of a share group were sent back.
const RedriveSuffix = ".redrive"

// ErrMissing is the error for a topic that does not exist.
var ErrMissing = fmt.Errorf("it does not exist; create it with %s=true", TopicEnable)

// CheckName takes the value of BrokerPrefix.
func CheckName(topic, prefix string) error {
	if !strings.HasPrefix(topic, prefix) {
		return fmt.Errorf("its name must begin with %q (%s)", prefix, BrokerPrefix)
	}
	return nil
}

// CheckSettings takes a function that looks up a setting of the topic.
func CheckSettings(get func(name string) (string, bool)) error {
	if v, _ := get(TopicEnable); !config.IsTrue(v) {
		return fmt.Errorf("it needs %s=true", TopicEnable)
	}
	if v, _ := get(config.TopicKeys); config.IsConditional(v) {
		return fmt.Errorf("it has %s=conditional, but dead letters are not partitioned by key", config.TopicKeys)
	}
	return nil
}

// Check returns what will keep a topic from taking dead letters. It takes the values of BrokerPrefix and BrokerAutoCreate,
// and the topic's settings with their defaults, which are nil if the topic does not exist.
func Check(topic, prefix string, autoCreate bool, settings map[string]string) error {
	if err := CheckName(topic, prefix); err != nil {
		return err
	}
	switch {
	case settings == nil && autoCreate:
		return nil
	case settings == nil:
		return ErrMissing
	case config.IsTrue(settings[config.TopicReadOnly]):
		return fmt.Errorf("it has %s=true", config.TopicReadOnly)
	case slices.Contains(config.SplitList(settings["cleanup.policy"]), "compact"):
		return errors.New("it is compacted, so it refuses those without a key, and keeps only one for each key; set cleanup.policy=delete")
	}
	return CheckSettings(func(name string) (string, bool) {
		value, found := settings[name]
		return value, found
	})
}
