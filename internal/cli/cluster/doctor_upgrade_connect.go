// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/release"
	"gregor/internal/cli/command"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/store"
)

// checkConnectUpgrade names the connectors that do not start because of their version of behaviour. It reads the
// workers' topics, since these need no second address and login.
func checkConnectUpgrade(ctx context.Context, cl *kgo.Client, all kadm.TopicDetails) []Finding {
	clusters, err := countConnectGroups(ctx, cl)
	if err != nil {
		return []Finding{upgradeUnknown("the groups of Connect", err)}
	}
	if clusters == 0 && !all.Has("connect-configs") {
		return nil
	}

	var list []Finding
	pairs := connectTopics(all)
	for _, pair := range pairs {
		if strings.HasSuffix(pair.configs, javaConfigsSuffix) {
			continue
		}

		evidence, err := readEvidence(ctx, cl, pair)
		if err != nil {
			list = append(list, upgradeUnknown("topic "+pair.configs+" or "+pair.statuses, err))
			continue
		}

		for _, name := range evidence.Configs.Names() {
			if behaviour.Of(evidence.Configs, evidence.Statuses, name) != release.Behaviour02 {
				continue
			}
			list = append(list, Finding{
				Check: "upgrade of connector " + command.EscapeControls(name), State: stateProblem, Do: behaviour.UpgradeStep,
				Found: "it has the behaviour 0.2, with which this release does not start it; its configuration and offsets stay",
			})
		}
	}

	if clusters > len(pairs) {
		list = append(list, Finding{
			Check: "upgrade", State: stateWarning, Do: readUpgradeGuide,
			Found: fmt.Sprintf("its effect on %d of %d Connect clusters is unknown: no topics are named like X-configs and X-status",
				clusters-len(pairs), clusters),
		})
	}
	return list
}

// countConnectGroups gives up soon, so that a coordinator that is unavailable does not delay the report of its cause.
func countConnectGroups(ctx context.Context, cl *kgo.Client) (n int, _ error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()

	groups, err := kadm.NewClient(cl).ListGroups(ctx)
	for _, g := range groups {
		if g.ProtocolType == "connect" && g.State != "Empty" {
			n++
		}
	}
	return n, err
}

type workerTopics struct{ configs, statuses string }

// connectTopics goes by names, because only the workers' own files say which topics are theirs.
func connectTopics(all kadm.TopicDetails) (pairs []workerTopics) {
	for _, t := range all.Sorted() {
		for _, word := range []string{"status", "statuses"} {
			statuses := strings.NewReplacer("configs", word, "config", word).Replace(t.Topic)
			if statuses != t.Topic && all.Has(statuses) && len(t.Partitions) == 1 {
				pairs = append(pairs, workerTopics{t.Topic, statuses})
				break
			}
		}
	}
	return pairs
}

// connectEvidence is the content of the workers' topics.
type connectEvidence struct {
	Configs  store.Snapshot
	Statuses store.StatusSnapshot
}

func readEvidence(ctx context.Context, cl *kgo.Client, names workerTopics) (connectEvidence, error) {
	read := func(topic string, apply func([]store.Record)) error {
		return topics.ScanStable(ctx, cl, topic, map[int32]int64{}, func(fetched []*kgo.Record) error {
			records := make([]store.Record, len(fetched))
			for i, r := range fetched {
				records[i] = store.Record{Key: string(r.Key), Value: r.Value, Offset: r.Offset}
			}
			apply(records)
			return nil
		})
	}
	quiet := slog.New(slog.DiscardHandler)

	configs := store.NewConfigs(quiet, func(store.Restart) {}, func(_, _ string) {})
	if err := read(names.configs, configs.Apply); err != nil || len(configs.Load().Connectors) == 0 {
		return connectEvidence{Configs: configs.Load()}, err
	}

	statuses := store.NewStatuses(quiet)
	err := read(names.statuses, statuses.Apply)
	return connectEvidence{Configs: configs.Load(), Statuses: statuses.Load()}, err
}
