// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func featuresArguments() *java.Arguments {
	a := java.NewArguments("kafka-features", "Shows and changes the levels of a cluster's features.")
	a.Exclusive(
		a.Store("--bootstrap-server").Help("Brokers to ask: host:port with commas between."),
		a.Store("--bootstrap-controller").Help("Controllers to ask: host:port with commas between."),
	)
	a.Store("--command-config").Help("File of client properties.")
	d := a.Sub("describe", "Show the levels in force.")
	d.Store("--node-id").Integer().Bits(32).Help("The node to ask; any when left out.")
	for _, s := range []*java.Arguments{a.Sub("upgrade", "Raise levels."), a.Sub("downgrade", "Lower levels.")} {
		s.Store("--metadata").Help("(Deprecated) the release of the metadata, such as 3.9-IV0.")
		s.Store("--release-version").Help("The release whose levels to take for every feature.")
		s.Collect("--feature").Help("A feature's new level, as name=level; may be repeated.")
		if s.Name == "downgrade" {
			s.Toggle("--unsafe").Help("Even where metadata is lost for good.")
		}
		s.Toggle("--dry-run").Help("Only say whether it could be done.")
	}
	s := a.Sub("disable", "Lower features to level 0.")
	s.Collect("--feature").Help("The feature; may be repeated.")
	s.Toggle("--unsafe").Help("Even where metadata is lost for good.")
	s.Toggle("--dry-run").Help("Only say whether it could be done.")
	mapping := a.Sub("version-mapping", "Show the levels of a release.")
	mapping.Store("--release-version").Help("The release; " + latestRelease + " when left out.")
	a.Sub("feature-dependencies", "Show what a level rests on.").Collect("--feature").Required().Help("name=level; may be repeated.")
	return a
}

func levelText(feature string, level int16) string {
	if feature != "metadata.version" {
		return strconv.Itoa(int(level))
	}
	for _, r := range releases {
		if r.level == int(level) {
			return r.name
		}
	}
	return fmt.Sprintf("UNKNOWN %d", level)
}

func runFeatures(ctx context.Context, e *Env, args []string) error {
	a := featuresArguments()
	ns, err := a.Parse(e.Out, args)
	if err != nil {
		return err
	}
	command := ns.Get("command")
	switch command {
	case "version-mapping":
		return printRelease(e, ns)
	case "feature-dependencies":
		return printFeatureDependencies(e, ns.List("feature"))
	}
	conf, err := loadProperties(ns.Get("command_config"))
	if err != nil {
		return err
	}
	if !ns.Has("bootstrap_server") && !ns.Has("bootstrap_controller") {
		return a.Errorf("You must specify either --bootstrap-controller or --bootstrap-server.")
	}
	cluster, err := newClusterClient(e, conf, ns)
	if err != nil {
		return err
	}
	defer cluster.cl.Close()
	if command == "describe" {
		return describeFeatures(ctx, e, cluster, ns)
	}
	updates, err := featureUpdates(e, ns)
	if err == nil && ns.Has("release_version") {
		err = fitFeatures(ctx, e, cluster, command, updates)
	}
	if err != nil {
		return err
	}
	return updateFeatures(ctx, e, cluster, ns, updates)
}

func describeFeatures(ctx context.Context, e *Env, a clusterClient, ns *java.Namespace) error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor", Version
	var raw kmsg.Response
	var err error
	if ns.Has("node_id") {
		if ns.Int("node_id") < 0 {
			return java.Failf("Invalid node id %d: must be non-negative.", ns.Int("node_id"))
		}
		raw, err = a.cl.Broker(int(ns.Int("node_id"))).RetriableRequest(ctx, req)
	} else {
		raw, err = a.request(ctx, req)
	}
	if err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "describeFeatures")))
	}
	resp := raw.(*kmsg.ApiVersionsResponse)
	slices.SortFunc(resp.SupportedFeatures, func(a, b kmsg.ApiVersionsResponseSupportedFeature) int {
		return strings.Compare(a.Name, b.Name)
	})
	epoch := "-"
	if resp.FinalizedFeaturesEpoch >= 0 {
		epoch = strconv.FormatInt(resp.FinalizedFeaturesEpoch, 10)
	}
	for _, f := range resp.SupportedFeatures {
		var level int16
		for _, x := range resp.FinalizedFeatures {
			if x.Name == f.Name {
				level = x.MaxVersionLevel
			}
		}
		e.printf("Feature: %-40s  SupportedMinVersion: %-15s  SupportedMaxVersion: %-15s  FinalizedVersionLevel: %-15s  Epoch: %s\n",
			f.Name, levelText(f.Name, f.MinVersion), levelText(f.Name, f.MaxVersion), levelText(f.Name, level), epoch)
	}
	return nil
}

func featureUpdates(e *Env, ns *java.Namespace) (map[string]int16, error) {
	updates := map[string]int16{}
	command := ns.Get("command")
	if command == "disable" {
		for _, f := range ns.List("feature") {
			if _, twice := updates[f]; twice {
				return nil, java.Failf("Feature %s was specified more than once.", f)
			}
			updates[f] = 0
		}
		return updates, nil
	}

	if ns.Has("release_version") {
		if ns.Has("metadata") || ns.Has("feature") {
			return nil, java.Failf("Can not specify `release-version` with other feature flags.")
		}
		r, err := findRelease(ns.Get("release_version"))
		if err != nil {
			return nil, java.Failf("%s", err)
		}
		updates["metadata.version"] = int16(r.level)
		for _, f := range r.features() {
			if command != "upgrade" || f.level > 0 {
				updates[f.name] = int16(f.level)
			}
		}
		return updates, nil
	}

	if ns.Has("metadata") {
		e.println(" `metadata` flag is deprecated and may be removed in a future release.")
		r, err := findRelease(ns.Get("metadata"))
		if err != nil {
			return nil, java.Failf("%s", err)
		}
		updates["metadata.version"] = int16(r.level)
	}

	for _, f := range ns.List("feature") {
		name, num, ok := strings.Cut(f, "=")
		level, err := strconv.ParseInt(strings.TrimSpace(num), 10, 16)
		if !ok || err != nil {
			return nil, java.Failf("Can't parse feature=level string %s", f)
		}
		if _, twice := updates[strings.TrimSpace(name)]; twice {
			return nil, java.Failf("Feature %s was specified more than once.", name)
		}
		updates[strings.TrimSpace(name)] = int16(level)
	}
	return updates, nil
}

// fitFeatures takes out of a release what the cluster does not know, and says so. An upgrade also raises
// gregor.version, which no release of Kafka has.
//
// Differs from Kafka: its tool asks for all, and all fail for the one that is not
// known. A cluster of Kafka's knows all, so there nothing is left out.
func fitFeatures(ctx context.Context, e *Env, a clusterClient, command string, updates map[string]int16) error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor", Version
	raw, err := a.request(ctx, req)
	if err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "describeFeatures")))
	}
	resp := raw.(*kmsg.ApiVersionsResponse)
	known := resp.SupportedFeatures
	for _, name := range slices.Sorted(maps.Keys(updates)) {
		if !slices.ContainsFunc(known, func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == name }) {
			e.printf("%s is left out: the cluster does not know it.\n", name)
			delete(updates, name)
		}
	}
	for _, f := range known {
		raised := slices.ContainsFunc(resp.FinalizedFeatures, func(x kmsg.ApiVersionsResponseFinalizedFeature) bool {
			return x.Name == f.Name && x.MaxVersionLevel >= f.MaxVersion
		})
		if f.Name == meta.GregorVersion && command == "upgrade" && !raised {
			updates[f.Name] = f.MaxVersion
		}
	}
	return nil
}

func updateFeatures(ctx context.Context, e *Env, a clusterClient, ns *java.Namespace, updates map[string]int16) error {
	command := ns.Get("command")
	if len(updates) == 0 {
		return java.Failf("You must specify at least one feature to %s", command)
	}

	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.TimeoutMillis = 60_000
	req.ValidateOnly = ns.On("dry_run")
	names := slices.Sorted(maps.Keys(updates))
	for _, n := range names {
		switch { // as Kafka's client refuses before it asks
		case updates[n] == 0 && command == "upgrade":
			return java.Failf("The upgradeType flag should be set to SAFE_DOWNGRADE or UNSAFE_DOWNGRADE when the provided maxVersionLevel:0 is < 1.")
		case updates[n] < 0:
			return java.Failf("Cannot specify a negative version level.")
		}
		u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
		u.Feature, u.MaxVersionLevel, u.UpgradeType = n, updates[n], 1
		if command != "upgrade" {
			u.UpgradeType, u.AllowDowngrade = 2, true
			if ns.On("unsafe") {
				u.UpgradeType = 3
			}
		}
		req.FeatureUpdates = append(req.FeatureUpdates, u)
	}

	raw, err := a.request(ctx, req)
	if err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "updateFeatures")))
	}

	resp := raw.(*kmsg.UpdateFeaturesResponse)
	top := client.CodeError(resp.ErrorCode, resp.ErrorMessage)
	failures := 0
	for _, n := range names {
		err := top
		for _, r := range resp.Results {
			if r.Feature == n && err == nil {
				err = client.CodeError(r.ErrorCode, r.ErrorMessage)
			}
		}
		what := fmt.Sprintf("%s %s to %d", command, n, updates[n])
		done := fmt.Sprintf("%sd to %d.", command, updates[n])
		if command == "disable" {
			what, done = "disable "+n, "disabled."
		}
		could, was := "Could not ", " was "
		if ns.On("dry_run") {
			could, was = "Can not ", " can be "
		}
		if err != nil {
			failures++
			e.println(could + what + ". " + err.Error())
		} else {
			e.println(n + was + done)
		}
	}
	if failures > 0 {
		return java.Failf("%d out of %d operation(s) failed.", failures, len(updates))
	}
	return nil
}
