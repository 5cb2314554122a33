// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"strings"

	"gregor/internal/base/lazyregexp"
)

// providerTopic matches the topics in which hosted services, distributions and operators keep the state of the source
// itself. Those of ksqlDB, which also begin with _confluent, hold users' data.
var providerTopic = lazyregexp.New(`^(` + strings.Join([]string{
	`__amazon_msk_.*`,
	`_confluent-(command|license|metrics|monitoring|telemetry-metrics|link-metadata|tier-state|metadata-auth|controlcenter-.*)`,
	`_confluent_balancer_.*`, `__confluent\.support\.metrics`,
	`__?redpanda[._].*`,
	`__strimzi[-_].*`, `strimzi\.cruisecontrol\..*`, `__(Kafka)?CruiseControl.*`,
	`__remote_log_metadata`,
}, "|") + `)$`)

const ofProvider = "It belongs to the source's provider, and means nothing here. It is copied only if a pattern of --topics begins as its name does."

// isProvidersOwn tells whether a topic belongs to the source's provider, and no pattern is meant for it.
func (s *Selector) isProvidersOwn(name string) bool {
	if !providerTopic().MatchString(name) {
		return false
	}
	for i, pattern := range s.topics.texts {
		if strings.HasPrefix(strings.TrimLeft(pattern, "^("), name[:1]) && s.topics.included[i].MatchString(name) {
			return false
		}
	}
	return true
}
