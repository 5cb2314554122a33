// SPDX-License-Identifier: Apache-2.0

// Package dlq has the settings by which a topic takes the dead letters of share groups (KIP-1191). The
// broker applies the rules before it writes, and the tools apply them to warn in advance.
package dlq

import (
	"fmt"
	"strings"

	"gregor/internal/config"
)

// The settings of a group, of a topic, and of the brokers.
const (
	GroupTopic       = "errors.deadletterqueue.topic.name"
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
