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

	"gregor/internal/base/plural"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/store"
)

// observeWorkers adds the running groups of workers and the stored connectors, which name topics of their own. It records what it
// cannot read instead of failing, so that the rest of a file is still applied.
func (c *cluster) observeWorkers(ctx context.Context, around *plan.Surroundings) {
	err := c.call(ctx, "list the groups of Connect", func(ctx context.Context) error {
		groups, err := kadm.NewClient(c.client).ListGroups(ctx)
		around.Workers.Groups = 0
		for _, g := range groups {
			if g.ProtocolType == "connect" && g.State != "Empty" {
				around.Workers.Groups++
			}
		}
		return firstCause(err)
	})
	if err != nil {
		around.Workers.GroupsUnknown = "the command " + err.Error()
	}

	for _, name := range around.ConfigTopics() {
		around.Workers.Stores = append(around.Workers.Stores, c.readConfigTopic(ctx, name))
	}
}

func (c *cluster) readConfigTopic(ctx context.Context, name string) plan.ConfigTopic {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()

	configs := store.NewConfigs(slog.New(slog.DiscardHandler), func(store.Restart) {}, func(_, _ string) {})
	err := topics.ScanStable(ctx, c.client, name, map[int32]int64{}, func(fetched []*kgo.Record) error {
		var records []store.Record
		for _, r := range fetched {
			records = append(records, store.Record{Key: string(r.Key), Value: r.Value, Offset: r.Offset})
		}
		configs.Apply(records)
		return nil
	})

	stored := configs.Load()
	topic := plan.ConfigTopic{Name: name, Connectors: map[string]map[string]string{}, HasSessionKey: len(stored.SessionKey.Key) > 0}
	for connector, state := range stored.Connectors {
		topic.Connectors[connector] = state.Config
	}

	_, isDenied := errors.AsType[*kadm.AuthError](err)
	switch {
	case isDenied || errors.Is(err, kerr.TopicAuthorizationFailed):
		topic.Unreadable = "this user may not read " + name
	case err != nil:
		topic.Unreadable = fmt.Sprintf("%s cannot be read (%s)", name, client.ErrorText(err))
	}
	return topic
}

// warnOfUnreadConnectors is for workers that are stopped. Their connectors do not prevent a deletion unless they can be read.
func (a *applier) warnOfUnreadConnectors(p plan.Plan) {
	for _, c := range p.Changes {
		if c.IsPruned() && c.Kind == "topic" && a.connectorsUnknown != "" {
			fmt.Fprintln(a.Env.Err, "warning: --prune may delete the offsets topic or dead-letter topic of a connector whose workers are "+
				"stopped, because", command.EscapeControls(a.connectorsUnknown))
			return
		}
	}
}

// incompletePruning returns an error if --prune has kept topics only for lack of knowledge.
func (a *applier) incompletePruning() error {
	n := countUndecided(a.kept)
	if n == 0 {
		return nil
	}
	return fmt.Errorf("--prune is incomplete: it keeps %s that a running connector may need, because %s.\n"+
		"Give this user read on the workers' config topic if that is lacking, or declare each such topic, with absent: true to delete it",
		plural.Count(n, "topic"), command.EscapeControls(a.connectorsUnknown))
}

func countUndecided(kept []plan.Kept) (n int) {
	for _, k := range kept {
		if k.Undecided {
			n++
		}
	}
	return n
}
