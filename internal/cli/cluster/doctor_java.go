// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/java"
	"gregor/internal/service/connect/store"
)

const javaConfigsSuffix = java.GroupSuffix + "-configs"

// checkJavaWorkers shows what each worker has reported, since only it sees its own Java, files and login.
func checkJavaWorkers(ctx context.Context, cl *kgo.Client, all kadm.TopicDetails) (list []Finding) {
	for _, topic := range all.Names() {
		if group, isOfJava := strings.CutSuffix(topic, javaConfigsSuffix); isOfJava {
			list = append(list, checkJavaGroup(ctx, cl, all, group)...)
		}
	}
	return list
}

func checkJavaGroup(ctx context.Context, cl *kgo.Client, all kadm.TopicDetails, group string) []Finding {
	unknown := func(reason string) []Finding { return []Finding{unknownFinding("Java workers of "+group, reason)} }

	members, err := herder.Members(ctx, cl, group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil // Workers that were started by hand may have such topics too.
	}
	if err != nil {
		return unknown(err.Error())
	}
	if len(members) == 0 {
		return unknown("no worker of the group runs")
	}

	reason := "no topic that is named like X-configs, beside X-status, has their reports"
	for _, pair := range connectTopics(all) {
		if strings.HasSuffix(pair.configs, javaConfigsSuffix) {
			continue
		}
		evidence, err := readEvidence(ctx, cl, pair)
		if err != nil {
			reason = fmt.Sprintf("cannot read topic %s or %s: %v", pair.configs, pair.statuses, err)
			continue
		}
		if slices.ContainsFunc(members, func(id string) bool { return evidence.Configs.Java.Reports[id].State != "" }) {
			return javaFindings(evidence.Configs, members)
		}
	}
	return unknown(reason)
}

func javaFindings(s store.Snapshot, members []string) (list []Finding) {
	hasJava := func(id string) bool {
		return !slices.Contains([]store.JavaState{"", store.JavaAbsent}, s.Java.Reports[id].State)
	}
	if !slices.ContainsFunc(members, hasJava) && len(s.Java.Claims) == 0 {
		return nil
	}

	for _, id := range members {
		list = append(list, javaWorkerFinding(id, s.Java.Reports[id]))
	}
	for _, name := range s.Names() {
		if _, claimed := s.Java.Claims[name]; claimed {
			list = append(list, named("connector "+name, diagnose.SharedNameCause(name))...)
		}
	}
	return append(list, differingPlugins(s.Java.Reports, members)...)
}

func javaWorkerFinding(id string, r store.JavaReport) Finding {
	check, w := "Java worker of "+command.EscapeControls(id), diagnose.JavaWorker{ID: id}
	switch {
	case r.State == "":
		return unknownFinding(check, "it has reported nothing, which workers before Gregor 0.4 never do")
	case r.State == store.JavaFailed:
		w.Failure = r.Problem
	case r.State == store.JavaAbsent:
		w.Absence = cmp.Or(r.Problem, "the worker has found none")
	case r.State != store.JavaReady && r.Crash != "":
		w.Failure = r.Crash
	case r.State != store.JavaReady:
		return unknownFinding(check, command.EscapeControls(r.Problem))
	case r.Warning != "":
		w.Failure = r.Warning
	case r.Crash != "":
		w.PastCrash = r.Crash
	default:
		found := "runs on Java " + command.EscapeControls(r.Java) + " and has joined its group; its files match their sums"
		return Finding{Check: check, State: stateOK, Found: found}
	}
	return named(check, w.Cause())[0]
}

// differingPlugins compares the workers that have any.
func differingPlugins(reports map[string]store.JavaReport, members []string) (list []Finding) {
	members = slices.DeleteFunc(slices.Clone(members), func(id string) bool { return len(reports[id].Plugins) == 0 })
	sums := map[string]map[string]string{} // by plug-in and worker
	for _, id := range members {
		for _, p := range reports[id].Plugins {
			if sums[p.Name] == nil {
				sums[p.Name] = map[string]string{}
			}
			sums[p.Name][id] = p.Sum
		}
	}

	for _, name := range slices.Sorted(maps.Keys(sums)) {
		if i := slices.IndexFunc(members, func(id string) bool { return sums[name][id] != sums[name][members[0]] }); i >= 0 {
			list = append(list, named("Java plug-in "+name, diagnose.DifferingPluginCause(name, members[0], members[i]))...)
		}
	}
	return list
}
