// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"

	"gregor/internal/base/javahash"
	"gregor/internal/base/plural"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
)

// clearThrottles takes every throttle away from all brokers and from the
// topics of the file: who was a source before cannot be told any more.
//
// Differs from Kafka, which also waits for the brokers of the file that are down, and then leaves the topics throttled.
func (t *reassignTool) clearThrottles(ctx context.Context, a reassign.Plan) error {
	meta, err := t.adm.BrokerMetadata(ctx)
	if err != nil {
		return java.Exception(client.RequestError(err, "listNodes"))
	}
	brokers := java.IDSet(meta.Brokers.NodeIDs())
	t.env.printf("Clearing broker-level throttles on %s %s\n", plural.Noun(len(brokers), "broker"), java.CommaList(brokers))
	if err := reassign.Unthrottle(ctx, t.request, brokers, nil); err != nil {
		return java.Exception(err)
	}
	topics := javahash.Order(client.TopicsOf(a.List), 16, javahash.String)
	t.env.printf("Clearing topic-level throttles on %s %s\n", plural.Noun(len(topics), "topic"), java.CommaList(topics))
	return java.Exception(reassign.Unthrottle(ctx, t.request, nil, topics))
}
