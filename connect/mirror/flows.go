// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/config"
)

// File is the configuration of connect-mirror-maker (Kafka: MirrorMakerConfig.java).
type File struct {
	// Flows lists the work for each pair of a source cluster and a target cluster.
	Flows []Flow
	// Listener holds the settings of the server to which other MirrorMaker processes connect.
	// Listener is nil if that server is disabled.
	Listener map[string]string
	// Warnings describe the properties that have no effect, or a different effect than their names
	// suggest.
	Warnings []string
}

// Flow is the work for one ordered pair of clusters: a Connect worker in the target, and its connectors.
type Flow struct {
	// Source and Target are the aliases of the clusters from which and to which the flow copies.
	Source, Target string
	// Enabled is false if the flow only writes heartbeats.
	Enabled bool
	// Worker holds the properties of the flow's Connect worker.
	Worker map[string]string
	// Connectors holds the properties of each connector. References to config providers stay
	// unresolved, so that no secret is stored in a topic.
	Connectors []map[string]string
	// Plugins lists the plugins with which the flow's worker runs the connectors.
	Plugins []connect.Plugin
}

const internalREST = "dedicated.mode.enable.internal.rest"

// These are the prefixes of the properties without an alias that apply to all workers, to all connectors,
// and to the process.
var (
	workerPrefixes = []string{
		"offset.storage.", "config.storage.", "status.storage.", "task.", "worker.", "config.providers", "gregor.connect.",
	}
	connectorPrefixes = []string{
		"tasks.max", "errors.", "transforms", "predicates", "config.action.reload", "gregor.task.", "gregor.restart", "gregor.isolation",
		connect.BehaviourProperty,
	}
	processPrefixes = []string{"listeners", "rest.advertised.", "gregor.hosts", "gregor.login"}
)

func hasAnyPrefix(name string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// ParseFile interprets the properties of a MirrorMaker configuration file. The result has the flows
// into the clusters whose aliases are listed in targets, or into all clusters if targets is empty.
func ParseFile(properties map[string]string, targets []string) (File, error) {
	raw := connect.Config(maps.Clone(properties))
	dropUnusedProviders(raw)
	resolved, warnings, err := resolve(raw)
	if err != nil {
		return File{}, err
	}
	warnings = append(warnings, rewriteForms(raw, resolved)...)

	aliases := slices.Compact(slices.Sorted(slices.Values(resolved.List("clusters"))))
	if len(aliases) < 2 {
		return File{}, errors.New("clusters must list the aliases of at least two clusters, as in clusters=old,new")
	}
	for _, target := range targets {
		if !slices.Contains(aliases, target) {
			return File{}, fmt.Errorf("--clusters names %s, but the file has clusters=%s", target, strings.Join(aliases, ","))
		}
	}
	routes := routesOf(resolved, aliases, targets)

	file := File{Warnings: slices.Concat(warnings, unusedProperties(raw, aliases), routes.circleWarnings())}
	for _, r := range routes {
		if (!r.isEnabled && !r.emitsHeartbeats) || !r.runsHere {
			continue
		}
		if err := r.checkBrokers(resolved); err != nil {
			if r.isEnabled {
				return File{}, err
			}
			file.Warnings = append(file.Warnings, fmt.Sprintf("%s writes no heartbeats, because %v", r, err))
			continue
		}
		if r.isEnabled && !r.hasSourceBrokers {
			file.Warnings = append(file.Warnings, fmt.Sprintf("%s has no brokers to copy from; set %s.bootstrap.servers", r, r.source))
		}
		if r.lacksCheckpoints {
			file.Warnings = append(file.Warnings, r.String()+" does not copy the offsets of groups, because sync.group.offsets.enabled "+
				"needs emit.checkpoints.enabled=true and emit.offset-syncs.enabled=true")
		}
		file.Flows = append(file.Flows, r.flow(raw, routes))
	}

	if err := file.useJAASFile(resolved, os.Getenv("KAFKA_OPTS")); err != nil {
		// Each kind of client may have a login of its own. One that has none is refused when the flows are validated.
		file.Warnings = append(file.Warnings, err.Error())
	}
	return file.complete(resolved)
}

// resolve replaces references to config providers. A site may lack the secrets of the flows that run elsewhere, so
// a failure is left to the worker or the connector that has the reference.
func resolve(raw connect.Config) (resolved connect.Config, warnings []string, _ error) {
	resolved = maps.Clone(raw)
	err := config.ResolveProviders(resolved)
	if err == nil {
		return resolved, nil, nil
	}

	for name, value := range resolved {
		isOfProcess := name == "clusters" || strings.HasSuffix(name, "enabled") || hasAnyPrefix(name, processPrefixes...)
		if isOfProcess && strings.Contains(value, "${") {
			return nil, nil, err
		}
	}
	return resolved, []string{err.Error()}, nil
}

func (f File) complete(resolved connect.Config) (File, error) {
	const howToEnable = "no flow into these clusters is enabled; set SOURCE->TARGET.enabled=true with the aliases of two clusters"
	if len(f.Flows) == 0 {
		return File{}, errors.New(howToEnable)
	}
	if !slices.ContainsFunc(f.Flows, func(flow Flow) bool { return flow.Enabled }) {
		f.Warnings = append(f.Warnings, "only heartbeats are written, because "+howToEnable)
	}
	if _, err := (connect.Plugin{Settings: []connect.Setting{flag(internalREST, false, "")}}).Configure(resolved); err != nil {
		return File{}, err
	}
	if resolved.Bool(internalREST) {
		f.Listener = resolved
	}
	return f, nil
}

// pair is a source and a target, by their aliases.
type pair struct{ source, target string }

func (p pair) String() string { return p.source + "->" + p.target }

// clusterProperties returns ALIAS.*, over the addresses and credentials that have no alias.
func clusterProperties(file connect.Config, alias string) connect.Config {
	properties := maps.Clone(file)
	maps.DeleteFunc(properties, func(name, _ string) bool { return !isConnectionProperty(name) })
	maps.Copy(properties, file.Prefixed(alias+"."))
	return properties
}

// workerProperties has Kafka's names for the group and the topics, so that its state is found there.
func (p pair) workerProperties(file connect.Config) connect.Config {
	worker := connect.Config{
		"group.id":             p.source + "-mm2",
		"offset.storage.topic": "mm2-offsets." + p.source + ".internal",
		"status.storage.topic": "mm2-status." + p.source + ".internal",
		"config.storage.topic": "mm2-configs." + p.source + ".internal",
	}
	maps.Copy(worker, clusterProperties(file, p.target))
	for name, value := range file {
		if hasAnyPrefix(name, workerPrefixes...) {
			worker[name] = value
		}
	}
	return worker
}

// settingOf prefers a setting of that very name to one that stands for a prefix.
func settingOf(p connect.Plugin, name string) (setting connect.Setting, found bool) {
	for _, s := range p.Settings {
		if s.Name == name {
			return s, true
		}
		if prefix, isPrefix := strings.CutSuffix(s.Name, "*"); isPrefix && !found && strings.HasPrefix(name, prefix) {
			setting, found = s, true
		}
	}
	return setting, found
}

// connectorProperties layers the properties without an alias, those of the clusters, and those of the flow.
// Each connector gets only what it uses, so that it warns only of properties that none uses.
func (p pair) connectorProperties(file connect.Config, plugin connect.Plugin, all []connect.Plugin) connect.Config {
	c := connect.Config{sourceAlias: p.source, targetAlias: p.target, "enabled": "false"}
	for name, value := range file {
		if s, _ := settingOf(plugin, name); s.Name == name || hasAnyPrefix(name, connectorPrefixes...) {
			c[name] = value
		}
	}
	for s, alias := range map[side]string{sourceSide: p.source, targetSide: p.target} {
		for name, value := range clusterProperties(file, alias) {
			if isConnectionProperty(name) {
				c[string(s)+".cluster."+name] = value
			} else if hasAnyPrefix(name, adminRole+".", consumerRole+".", producerRole+".") {
				c[string(s)+"."+name] = value
			}
		}
	}
	maps.Copy(c, file.Prefixed(p.String()+"."))
	maps.DeleteFunc(c, func(name, _ string) bool {
		s, isKnown := settingOf(plugin, name)
		return s.Ignored || (!isKnown && isSettingOfAny(all, name))
	})
	c["connector.class"] = plugin.Classes[0].Connector
	c["name"] = strings.TrimPrefix(c["connector.class"], javaPackage)
	return c
}

func isSettingOfAny(all []connect.Plugin, name string) bool {
	return slices.ContainsFunc(all, func(p connect.Plugin) bool {
		_, found := settingOf(p, name)
		return found
	})
}

// unusedProperties warns where Kafka is silent: a mistyped name lets a flow copy all topics, or none.
func unusedProperties(file connect.Config, aliases []string) (warnings []string) {
	prefixes := slices.Concat(workerPrefixes, connectorPrefixes, processPrefixes)
	for _, source := range aliases {
		prefixes = append(prefixes, source+".")
		for _, target := range aliases {
			prefixes = append(prefixes, pair{source, target}.String()+".")
		}
	}
	known := []string{"clusters", internalREST}
	for _, plugin := range Plugins() {
		for _, s := range plugin.Settings {
			known = append(known, s.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(file)) {
		if slices.Contains(known, name) || isConnectionProperty(name) || hasAnyPrefix(name, prefixes...) {
			continue
		}
		advice := "those of workers and clients begin with a cluster's alias, and those of a flow with SOURCE->TARGET"
		if near := config.Nearest(name, known); near != "" {
			advice = "did you mean " + near + "?"
		}
		warnings = append(warnings, fmt.Sprintf("the property %s has no effect; %s", name, advice))
	}
	return warnings
}

// checkBrokers is about the worker. Without the source's brokers only the connectors that need them fail.
func (r route) checkBrokers(file connect.Config) error {
	if cmp.Or(file.String(r.target+".bootstrap.servers"), file.String("bootstrap.servers")) == "" {
		return fmt.Errorf("cluster %q has no brokers; set %s.bootstrap.servers", r.target, r.target)
	}
	return nil
}

func (r route) flow(file connect.Config, all routes) Flow {
	f := Flow{Source: r.source, Target: r.target, Enabled: r.isEnabled, Worker: r.workerProperties(file)}
	f.Plugins = plugins(func(topic string, sourceHas func(string) bool) error { return all.checkTopic(r, topic, sourceHas) })
	for _, plugin := range f.Plugins {
		c := r.connectorProperties(file, plugin, f.Plugins)
		r.trim(c, plugin)
		f.Connectors = append(f.Connectors, c)
	}
	return f
}
