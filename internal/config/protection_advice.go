// SPDX-License-Identifier: Apache-2.0

package config

import "fmt"

// HowToEndProtection is the advice of every message that refuses something for a protected topic. It is whole sentences.
func HowToEndProtection(topic string) string {
	return fmt.Sprintf("Without the protection the brokers' default retention and cleanup policy apply, and may delete old records, so "+
		"first give the topic its own retention.ms, retention.bytes and cleanup.policy if it must keep them. "+
		"To end the protection: gregor config set %s --unset %s", topic, TopicProtected)
}
