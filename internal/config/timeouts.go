// SPDX-License-Identifier: Apache-2.0

package config

import (
	"math"
	"strconv"
)

// Gregor's default session is much shorter than Kafka's. A file that was written for Kafka often raises only one timeout, and
// relies on Kafka's defaults for the others. So the timeouts that are not set grow with those that are.

const (
	heartbeatProperty = "broker.heartbeat.interval.ms"
	sessionProperty   = "broker.session.timeout.ms"
	electionProperty  = "controller.quorum.election.timeout.ms"
	fetchProperty     = "controller.quorum.fetch.timeout.ms"

	// kafkaSessionMs is Kafka's default of sessionProperty.
	kafkaSessionMs = 9000
)

// derivedTimeout returns the default of a timeout that follows other timeouts. It is never below the default of the table.
func (s *Settings) derivedTimeout(p *Property) (value string, ok bool) {
	var ms int64
	switch p.Name {
	case electionProperty:
		// The shorter of the two counts, so a longer fetch timeout would have no effect by itself.
		ms = s.long(fetchProperty) / 2
	case sessionProperty:
		// The session keeps its usual ratios up to Kafka's default, and always has room for three heartbeats.
		heartbeat, election := s.long(heartbeatProperty), min(s.long(electionProperty), s.long(fetchProperty))
		ms = max(min(max(5*heartbeat, 2*election), kafkaSessionMs), 3*heartbeat)
	default:
		return "", false
	}

	usual, _ := Integer(p.Default)
	return strconv.FormatInt(min(max(ms, usual), math.MaxInt32), 10), true
}
