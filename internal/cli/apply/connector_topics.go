// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/apply/plan"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/store"
)

// observeConnectors adds the stored connectors, which name topics of their own. Only the workers' files say where they are stored,
// so the number of the workers' groups tells whether all were found.
func (c *cluster) observeConnectors(ctx context.Context, around *plan.Surroundings) error {
	groups, err := kadm.NewClient(c.client).ListGroups(ctx)
	if err != nil {
		return firstCause(err)
	}
	running := 0
	for _, g := range groups {
		if g.ProtocolType == "connect" && g.State != "Empty" {
			running++
		}
	}

	configTopics := around.ConfigTopics(running > 0)
	if running > len(configTopics) {
		around.ConnectorsUnknown = "the config topic of a running Connect cluster is hidden from this user, or has an unusual name"
	}
	around.Connectors = map[string][]map[string]string{}
	for _, topic := range configTopics {
		stored, err := c.readConnectors(ctx, topic)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			around.ConnectorsUnknown = "this user may not read " + topic
			continue
		}
		if err != nil {
			return fmt.Errorf("topic %s: %w", topic, err)
		}
		for name, connector := range stored.Connectors {
			around.Connectors[name] = append(around.Connectors[name], connector.Config)
		}
	}
	return nil
}

func (c *cluster) readConnectors(ctx context.Context, topic string) (store.Snapshot, error) {
	configs := store.NewConfigs(slog.New(slog.DiscardHandler), func(store.Restart) {}, func(_, _ string) {})
	err := topics.ScanStable(ctx, c.client, topic, map[int32]int64{}, func(fetched []*kgo.Record) error {
		var records []store.Record
		for _, r := range fetched {
			records = append(records, store.Record{Key: string(r.Key), Value: r.Value, Offset: r.Offset})
		}
		configs.Apply(records)
		return nil
	})
	if denied, ok := errors.AsType[*kadm.AuthError](err); ok {
		err = denied.Err
	}
	return configs.Load(), err
}
