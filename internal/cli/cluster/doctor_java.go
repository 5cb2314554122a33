// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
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

	reason := "their reports are in no pair of topics with names like X-configs and X-status"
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
	if !s.Java.IsUsedBy(members) {
		return nil
	}

	causes := s.JavaCauses(members)
	for _, id := range members {
		check, r := "Java worker of "+command.EscapeControls(id), s.Java.Reports[id]
		i := slices.IndexFunc(causes, func(c diagnose.Cause) bool { return c.Kind == diagnose.JavaWorkerFailed && c.Subject == id })
		switch {
		case i >= 0:
			list = append(list, named(check, causes[i])...)
		case r.State == "":
			list = append(list, unknownFinding(check, "it has reported nothing"))
		case r.State != store.JavaReady:
			list = append(list, unknownFinding(check, command.EscapeControls(r.Problem)))
		default:
			found := "runs on Java " + command.EscapeControls(r.Java) + " and has joined its group; its files match their checksums"
			list = append(list, Finding{Check: check, State: stateOK, Found: found})
		}
	}
	ofGroup := slices.DeleteFunc(causes, func(c diagnose.Cause) bool { return c.Kind == diagnose.JavaWorkerFailed })
	return append(list, findingsOf(ofGroup...)...)
}
