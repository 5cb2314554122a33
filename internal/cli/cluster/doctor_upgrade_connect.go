// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/cli/command"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/catalog"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/task"
)

// checkConnectUpgrade reads the workers' topics, since these need no second address and login, and have the same
// evidence that a new worker will find.
func checkConnectUpgrade(ctx context.Context, e *command.Env, cl *kgo.Client, all kadm.TopicDetails, release runningRelease) []Finding {
	clusters, err := countConnectGroups(ctx, cl)
	if err != nil {
		return []Finding{upgradeUnknown("the groups of Connect", err)}
	}
	if clusters == 0 && !all.Has("connect-configs") {
		return nil
	}

	plugins := e.Plugins()
	rt, err := task.NewRuntime(task.Options{Plugins: plugins})
	if err != nil {
		return []Finding{upgradeUnknown("the connectors", err)}
	}
	defer rt.Close()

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

		evidence.Level = release.finalized
		evidence.Disregarded = rt.Disregarded
		for _, name := range evidence.Configs.Names() {
			list = append(list, connectorUpgrade(evidence, name, plugins, release)...)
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

func readEvidence(ctx context.Context, cl *kgo.Client, names workerTopics) (behaviour.Evidence, error) {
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
		return behaviour.Evidence{Configs: configs.Load()}, err
	}

	statuses := store.NewStatuses(quiet)
	err := read(names.statuses, statuses.Apply)
	return behaviour.Evidence{Configs: configs.Load(), Statuses: statuses.Load()}, err
}

// connectorUpgrade says nothing of a connector that Java runs, or that this release runs with a known version of behaviour.
func connectorUpgrade(e behaviour.Evidence, name string, plugins []connect.Plugin, release runningRelease) (list []Finding) {
	b := e.Of(name)
	stored := connect.Config(e.Configs.Connectors[name].Config)
	config := stored.WithBehaviour(b)
	plugin := catalog.Select(plugins, config["connector.class"])
	if e.RunsInJava(name) {
		return nil
	}

	check := "upgrade of connector " + command.EscapeControls(name)
	warn := func(found, do string) {
		list = append(list, Finding{Check: check, State: stateWarning, Found: command.EscapeControls(found), Do: do})
	}

	_, isRecorded := e.Recorded(name)
	contradicts := !isRecorded && b == connect.Behaviour02 && release.supported > behaviour.LevelOf02
	subjects := append(behaviour.Ambiguities(plugin, config), e.Disregarded(stored.WithBehaviour(connect.Behaviour02)).Reshaping...)
	if len(subjects) > 0 && (b == connect.Unversioned || contradicts) {
		warn("it is unknown whether 0.2 or 0.3 has run it, which differ in "+strings.Join(subjects, "; "),
			"a worker in the server goes by the brokers' release, if the connector has run; otherwise add "+connect.BehaviourProperty+
				"=0.2 or 0.3 to the connector; both releases accept the property")
	}
	if e.IsUpgraded(name) {
		return list
	}

	for _, change := range behaviour.Changes(plugin, config) {
		warn(change, readUpgradeGuide)
	}
	if list != nil {
		return list
	}

	found := "no change is known; version of behaviour: " + behaviour.Label(b)
	if names := e.Disregarded(config).Names(); len(names) > 0 {
		found += "; still without effect: " + strings.Join(names, ", ")
	}
	return []Finding{{Check: check, State: stateOK, Found: found}}
}
