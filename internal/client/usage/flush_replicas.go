// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/config"
)

// AllButOneWarning says what other numbers of replicas or another min.insync.replicas mean for a topic with
// gregor.flush.replicas=all-but-one. Zero replicas and an empty minISR stand for the present values. It returns "" for any other
// topic, and if the settings cannot be read.
func AllButOneWarning(ctx context.Context, adm *kadm.Client, topic string, replicas int, minISR string) string {
	described, _ := adm.DescribeTopicConfigs(ctx, topic)
	settings, _ := described.On(topic, nil)
	values := map[string]string{}
	for _, s := range settings.Configs {
		values[s.Key] = s.MaybeValue()
	}
	if !config.IsAllButOne(values[config.TopicFlushReplicas]) {
		return ""
	}

	if replicas == 0 {
		topics, _ := adm.ListTopics(ctx, topic) // Without Describe, the number stays unknown.
		DropAddedReplicas(ctx, adm, topics)
		replicas = Replicas(topics[topic])
	}
	least, _ := config.Integer(cmp.Or(minISR, values["min.insync.replicas"]))
	return config.AllButOneWarning(topic, replicas, int(least))
}
