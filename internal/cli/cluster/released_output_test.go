// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/diagnose/diagnosetest"
	"gregor/internal/protocol/extension"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

var recordOutput = flag.Bool("record-output", false, "add today's lines to "+releasedOutput)

const releasedOutput = "testdata/released-output.txt"

// TestProgramsReadWhatWasReleased compares what programs read of each fault with a record: the names of the checks, their states
// and members, and the exit statuses. Sentences may change, and a new fault needs no line.
func TestProgramsReadWhatWasReleased(t *testing.T) {
	t.Parallel()
	var lines []string
	for _, e := range diagnosetest.Examples {
		s := &observe.Snapshot{At: diagnosetest.Now, Facts: *e.Facts()}
		var status StatusReport
		status.setVerdict(s.Verdict())

		name := fmt.Sprint(e.Kind, ", ", e.Severity)
		faults := slices.DeleteFunc(verdictFindings(s, nil), func(f Finding) bool { return f.State == stateOK })
		lines = append(lines, readByPrograms(name, faults)...)
		lines = append(lines, fmt.Sprintf("%s: passes --check %v, lines of trouble %d", name, status.Healthy(), len(status.Problems)))
	}
	for name, findings := range findingsOfChecks(t.Context()) {
		lines = append(lines, readByPrograms(name, findings)...)
	}

	recorded := strings.FieldsFunc(string(assert.Must(os.ReadFile(releasedOutput))), func(r rune) bool { return r == '\n' || r == '\r' })
	if *recordOutput {
		all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(recorded, lines))))
		assert.NoError(t, os.WriteFile(releasedOutput, []byte(strings.Join(all, "\n")+"\n"), 0o600))
	}
	for _, want := range recorded {
		if !slices.Contains(lines, want) {
			name, _, _ := strings.Cut(want, ":")
			got := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.HasPrefix(line, name+":") })
			t.Errorf("got %q, want %q among them", got, want)
		}
	}
}

// readByPrograms returns one line with all findings, and one for each finding with the member "do", which others may gain.
func readByPrograms(name string, findings []Finding) (lines []string) {
	var all []string
	for _, f := range findings {
		text := fmt.Sprintf("%s %q", f.State, f.Check)
		if f.Nodes != nil {
			text += fmt.Sprint(" nodes ", f.Nodes)
		}
		if f.Unknown {
			text += " unknown"
		}
		all = append(all, text)
		if f.Do != "" {
			lines = append(lines, fmt.Sprintf("%s: %q says what to do", name, f.Check))
		}
	}
	return append(lines, name+": "+strings.Join(all, "; "))
}

// knownDetails is a broker that answers with these details.
type knownDetails activity.Details

func (d knownDetails) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	return resp, brokercall.Details.SetResponse(&resp.UnknownTags, activity.Details(d))
}

// findingsOfChecks has a case for the faults whose facts a check of doctor gathers.
func findingsOfChecks(ctx context.Context) map[string][]Finding {
	disks := func(d knownDetails) []Finding { return askJournalDisks(ctx, 2, d) }
	journal := func(d activity.JournalDisk) []Finding {
		return disks(knownDetails{JournalDisks: []activity.JournalDisk{d, d}})
	}
	server := func(page string) []Finding {
		return serverFindings("process_max_fds 100000\nprocess_open_fds 9\n"+page+"\n", "server:9644", false, clusterSeen{})
	}
	files := func(page string) []Finding { return serverFindings(page, "server:9644", false, clusterSeen{}) }
	java := func(r store.JavaReport, claimed ...string) []Finding {
		first := store.JavaReport{State: store.JavaReady, Plugins: []store.JavaPlugin{{Name: "p", Sum: "1"}}}
		s := store.Snapshot{Java: store.Java{Reports: map[string]store.JavaReport{"a": first, "b": r}}}
		for _, name := range claimed {
			s.Connectors = map[string]store.Connector{name: {}}
			s.Java.Claims = map[string]store.JavaClaim{name: {}}
		}
		return javaFindings(s, []string{"a", "b"})
	}
	task := func(s store.Status) []Finding {
		configs := store.Snapshot{Connectors: map[string]store.Connector{"lake": {Tasks: make([]map[string]string, 1)}}}
		return judgeConnectors(configs, store.StatusSnapshot{Jobs: map[plan.Job]store.Status{{Connector: "lake"}: s}})
	}
	sample := func(b store.BacklogSample) []Finding { return task(store.Status{State: store.Running, Backlog: b}) }
	givenUp := func(n int) []Finding {
		tables := slices.Repeat([]tablesink.GivenUpTable{{Table: "t", Reason: "why", Remedy: "how"}}, n)
		report := tablesink.NewSourceReport(nil, tablesink.Verdict{}).WithGivenUp(tables)
		list := task(store.Status{State: store.Running, SourceReport: report})
		return list[max(len(list)-2, 0):]
	}

	now := time.Now().UnixMilli()
	factor := diagnose.BlockedTopicCauses(activity.AbsentTopic{Topic: "__consumer_offsets", Factor: 3}, 1)
	open := map[int32]activity.Permissions{2: {Secured: true, Open: []string{"/a", "/b"}}}
	schemas := activity.ServiceTopic{Service: activity.RegistryService, NeedsOnePartition: true, Partitions: 2, Policy: "delete"}
	repaired := observe.Inspection{Damage: map[client.TopicPartition]extension.LogDamage{{Topic: "t"}: {Repaired: 1}}}
	return map[string][]Finding{
		"replication factor":       findingsOf(factor...),
		"sessions":                 checkSessions(ctx, []kmsg.Requestor{knownSessions{1: time.Second, 2: time.Minute}}),
		"journal":                  journal(activity.JournalDisk{Total: 9, Free: 9}),
		"journal in memory":        journal(activity.JournalDisk{InMemory: true}),
		"journal unknown":          journal(activity.JournalDisk{SharesDataDisk: true}),
		"journal beside the logs":  journal(activity.JournalDisk{Total: 9, Wanted: 9, SharesDataDisk: true}),
		"journal without inodes":   journal(activity.JournalDisk{Total: 9, Free: 9, NoInodes: true}),
		"journal without space":    journal(activity.JournalDisk{Total: 9, Wanted: 9}),
		"emptied directories":      disks(knownDetails{EmptiedDirs: []string{"/a", "/b"}}),
		"takeover":                 disks(knownDetails{KafkaFiles: []activity.KafkaFiles{{Dir: "/a", Bytes: 9}, {Dir: "/b"}}}),
		"open files":               permissionFindings(open, true),
		"server with open files":   server(`gregor_path_exposed{path="/a"} 1`),
		"server without a login":   server(`gregor_http_listener_exposed{lacks="login",listener="http://a",service="connect"} 1`),
		"server without TLS":       server(`gregor_http_listener_exposed{lacks="tls",listener="http://a",service="metrics"} 1`),
		"server with full shares":  server("gregor_share_partitions_full 2"),
		"server with a low limit":  files("process_max_fds 1024\n"),
		"server at its limit":      files("process_max_fds 100000\nprocess_open_fds 99000\n"),
		"topic of a service":       named(serviceStateCheck, diagnose.ServiceTopicCauses(schemas)...),
		"repaired records":         recordFindings(&observe.Snapshot{Inspections: map[int32]observe.Inspection{2: repaired}}, nil),
		"Java has failed":          java(store.JavaReport{State: store.JavaFailed, Problem: "why"}),
		"Java is absent":           java(store.JavaReport{State: store.JavaAbsent, Problem: "why"}),
		"Java starts":              java(store.JavaReport{State: store.JavaStarting}),
		"Java has crashed":         java(store.JavaReport{State: store.JavaStarting, Crash: "why"}),
		"Java runs again":          java(store.JavaReport{State: store.JavaReady, Crash: "why"}),
		"Java warns":               java(store.JavaReport{State: store.JavaReady, Warning: "why", Crash: "why"}),
		"Java has not reported":    java(store.JavaReport{}),
		"Java has other plug-ins":  java(store.JavaReport{State: store.JavaReady, Plugins: []store.JavaPlugin{{Name: "p", Sum: "2"}}}),
		"Java has the same name":   java(store.JavaReport{State: store.JavaReady}, "copy"),
		"task has failed":          task(store.Status{State: store.Failed, Backlog: store.BacklogSample{At: now, HasGap: true}}),
		"table is complete":        sample(store.BacklogSample{At: now}),
		"table has a gap":          sample(store.BacklogSample{At: now, HasGap: true}),
		"table was not reported":   sample(store.BacklogSample{At: 1, HasGap: true}),
		"table is in doubt":        sample(store.BacklogSample{At: now, TableNames: tablesink.TableNames{DoubtReason: "why"}}),
		"table overflows":          sample(store.BacklogSample{At: now, Overflow: "what", OverflowAt: now}),
		"table has overflowed":     sample(store.BacklogSample{At: now, Overflow: "what", OverflowAt: 1}),
		"table is given up":        givenUp(1),
		"many tables are given up": givenUp(150),
	}
}
