// SPDX-License-Identifier: Apache-2.0

package metrics

import "math"

// Quotas is the usage of clients that have a quota.
type Quotas struct {
	Produce, Fetch, Request, Mutations []Usage
	// ExemptTime is the time of requests without a quota, in percent of one processor.
	ExemptTime float64
	// RefusedAfter is how long connections waited that were refused, in ms, by listener.
	RefusedAfter map[string]float64
	// AcceptedAfter is how long connections waited because of max.connection.creation.rate, likewise.
	AcceptedAfter map[string]float64
}

// Usage is the usage of a client. User or ClientID is empty if the quota does not depend on it.
type Usage struct {
	User, ClientID string
	Rate           float64
	Tokens         float64 // for Mutations
	Throttle       float64 // the average throttle time in ms; NaN: it was not throttled
}

const (
	produceRate      = "kafka_server_produce_byte_rate"
	produceThrottle  = "kafka_server_produce_throttle_time"
	fetchRate        = "kafka_server_fetch_byte_rate"
	fetchThrottle    = "kafka_server_fetch_throttle_time"
	requestRate      = "kafka_server_request_request_time"
	requestThrottle  = "kafka_server_request_throttle_time"
	requestExempt    = "kafka_server_request_exempt_request_time"
	mutationRate     = "kafka_server_controllermutation_mutation_rate"
	mutationTokens   = "kafka_server_controllermutation_tokens"
	mutationThrottle = "kafka_server_controllermutation_throttle_time"
	acceptedAfter    = "kafka_server_socket_server_metrics_connection_accept_throttle_time"
	refusedAfter     = "kafka_server_socket_server_metrics_ip_connection_accept_throttle_time"
)

var byClient = []string{"user", "client_id"}

const averageThrottle = "Milliseconds that a client had to wait, the mean of the last minute; absent when it did not."

var quotaRows = []row{
	{produceRate, gauge, byClient, "Bytes of Produce requests a second, of a client with a quota.", "kafka.server:type=Produce,user=,client-id="},
	{produceThrottle, gauge, byClient, averageThrottle, "kafka.server:type=Produce,user=,client-id="},
	{fetchRate, gauge, byClient, "Bytes of Fetch responses a second, of a client with a quota.", "kafka.server:type=Fetch,user=,client-id="},
	{fetchThrottle, gauge, byClient, averageThrottle, "kafka.server:type=Fetch,user=,client-id="},
	{requestRate, gauge, byClient, "Time in the handlers of requests, in percent of one processor, of a client with a quota.", "kafka.server:type=Request,user=,client-id="},
	{requestThrottle, gauge, byClient, averageThrottle, "kafka.server:type=Request,user=,client-id="},
	{requestExempt, gauge, nil, "The same for requests without a quota, of other brokers for example. Counted only while there is a quota for request time.", "kafka.server:type=Request"},
	{mutationRate, gauge, byClient, "Partitions created and deleted a second, of a client with a quota.", "kafka.server:type=ControllerMutation,user=,client-id="},
	{mutationTokens, gauge, byClient, "Partitions that the client may still create or delete at once; negative when it must wait.", "kafka.server:type=ControllerMutation,user=,client-id="},
	{mutationThrottle, gauge, byClient, averageThrottle, "kafka.server:type=ControllerMutation,user=,client-id="},
	{acceptedAfter, gauge, []string{"listener"}, "Milliseconds that new connections waited because of max.connection.creation.rate, the mean of the last minute; absent when none did.", "kafka.server:type=socket-server-metrics"},
	{refusedAfter, gauge, []string{"listener"}, "Milliseconds after which connections were closed because their address had opened too many, the mean of the last minute.", "kafka.server:type=socket-server-metrics"},
}

func (c *collection) quotas() {
	if c.s.Quotas == nil {
		return
	}
	q := c.s.Quotas()
	each := func(usage []Usage, rate, throttle, tokens string) {
		for _, u := range usage {
			labels := []string{"user", u.User, "client_id", u.ClientID}
			c.send(rate, u.Rate, labels...)
			if !math.IsNaN(u.Throttle) {
				c.send(throttle, u.Throttle, labels...)
			}
			if tokens != "" {
				c.send(tokens, u.Tokens, labels...)
			}
		}
	}
	each(q.Produce, produceRate, produceThrottle, "")
	each(q.Fetch, fetchRate, fetchThrottle, "")
	each(q.Request, requestRate, requestThrottle, "")
	each(q.Mutations, mutationRate, mutationThrottle, mutationTokens)
	c.send(requestExempt, q.ExemptTime)
	for family, waits := range map[string]map[string]float64{refusedAfter: q.RefusedAfter, acceptedAfter: q.AcceptedAfter} {
		for listener, ms := range waits {
			if !math.IsNaN(ms) {
				c.send(family, ms, "listener", listener)
			}
		}
	}
}
