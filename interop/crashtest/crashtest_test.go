//go:build interop

// SPDX-License-Identifier: Apache-2.0

// Package crashtest tries `gregor crash-test` on applications whose faults are known.
package crashtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

// application copies orders to invoices, or stores them in a database.
type application struct {
	name    string
	command []string
	// findings has the verdict of each scenario that must fail. In the scenarios of mayLose, a loss depends on the timing.
	findings    map[string]string
	mayLose     []string
	exactlyOnce bool
	// hasDatabase tells that the command needs the path of a database as its last argument. Its possible losses change a total if
	// it counts.
	hasDatabase, counts bool
}

func lost(scenarios ...string) map[string]string {
	findings := map[string]string{}
	for _, name := range scenarios {
		findings[name] = "lost"
	}
	return findings
}

func confluent(args ...string) []string {
	return append([]string{fixture.Cache("python", "bin", "python"), "python/confluent_billing.py"}, args...)
}

func sink(style string) []string {
	return []string{fixture.Cache("python", "bin", "python"), "python/sqlite_sink.py", style}
}

func python(args ...string) []string {
	return append([]string{fixture.Cache("crashtest", "python", "bin", "python"), "-B"}, args...)
}

func java(args ...string) []string {
	dir := fixture.Cache("crashtest", "java")
	return append(fixture.JavaWith(dir+":"+filepath.Join(dir, "libs", "*")), args...)
}

// share takes the current client, because the share consumer of 4.1.0 can spin for minutes on a busy machine before it joins.
func share(style string) []string {
	return append(fixture.JavaWith(fixture.Cache("crashtest", "java")+":"+fixture.Cache("java", "libs", "*")), "ShareBilling", style)
}

func applications() []application {
	commitsEarly := lost("killed-in-outage", "stopped-in-outage", "write-refused")
	// An application that commits before its output is stored can lose records at any kill.
	kills := []string{"split-then-killed", "killed-after-commit", "stopped-while-busy", "broker-restart"}
	rebalances := []string{"expelled", "second-instance", "broker-restart"}
	streams := fixture.Cache("go", "crashtest")

	return fixture.Cases([]application{
		{name: "confluent-defaults", command: confluent("defaults"), findings: commitsEarly, mayLose: kills},
		{name: "confluent-transactions", command: confluent("transactions"), exactlyOnce: true},
	}, []application{
		{name: "loader", command: sink("loader"), hasDatabase: true, findings: lost("killed-after-commit")},
		{name: "careful-loader", command: sink("careful-loader"), hasDatabase: true},
		{
			name: "counter", command: sink("counter"), hasDatabase: true, counts: true,
			findings: map[string]string{"killed-before-commit": "changed"}, mayLose: append(rebalances, "killed-after-commit"),
		},
		{name: "careful-counter", command: sink("careful-counter"), hasDatabase: true, exactlyOnce: true},
		{
			name: "latest", command: sink("latest"), hasDatabase: true, mayLose: rebalances,
			findings: lost("killed-before-commit", "killed-after-commit", "stopped-while-busy"),
		},
		{name: "confluent-careful", command: confluent("careful")},
		{name: "consumer-protocol-defaults", command: confluent("defaults", "consumer"), findings: commitsEarly, mayLose: kills},
		{name: "consumer-protocol-careful", command: confluent("careful", "consumer")},
		{name: "faststream", command: python("python/faststream_billing.py"), findings: commitsEarly, mayLose: kills},
		{name: "faust", command: python("python/faust_billing.py", "worker", "--without-web"), findings: lost("write-refused"), mayLose: kills},
		{name: "quix", command: python("python/quix_billing.py", "at-least-once")},
		{name: "quix-exactly-once", command: python("python/quix_billing.py", "exactly-once"), exactlyOnce: true},
		{name: "kafkajs", command: []string{"node", "node/billing.js"}, findings: map[string]string{"write-refused": "stuck"}},
		{name: "spring-send", command: java("SpringBilling", "send"), findings: commitsEarly, mayLose: kills},
		{name: "spring-join", command: java("SpringBilling", "join")},
		{name: "share-send", command: share("send"), findings: commitsEarly, mayLose: kills},
		{name: "share-wait", command: share("wait")},
		{name: "kafka-streams-4.1.0", command: java("StreamsBilling", "commit.interval.ms=1000"), findings: lost("split-then-killed")},
		{name: "kafka-streams-exactly-once", command: java("StreamsBilling", "processing.guarantee=exactly_once_v2"), exactlyOnce: true},
		{name: "streams", command: []string{streams, "at-least-once"}},
		{name: "streams-exactly-once", command: []string{streams, "exactly-once"}, exactlyOnce: true},
	}...)
}

func TestApplications(t *testing.T) {
	var orders strings.Builder
	for id := range 30 {
		fmt.Fprintf(&orders, `{"key":"%d","value":{"id":%d}}`+"\n", id, id)
	}
	input := filepath.Join(t.TempDir(), "orders.jsonl")
	fixture.Check(t, os.WriteFile(input, []byte(orders.String()), 0o644))

	for _, app := range seeds.Shard(t, applications()) {
		t.Run(app.name, func(t *testing.T) {
			t.Parallel()
			app.check(t, input)
		})
	}
}

var needTopic = []string{"short-outage", "killed-in-outage", "stopped-in-outage", "write-refused", "split-then-killed", "response-lost"}

func (app application) check(t *testing.T, input string) {
	args := []string{"crash-test", "--json", "--input", "orders=" + input, "--connect-timeout", "3m"}
	if app.hasDatabase {
		path := filepath.Join(t.TempDir(), "sink.db")
		query := fmt.Sprintf("'%s' -m sqlite3 '%s' 'SELECT * FROM results'", app.command[0], path)
		args = append(args, "--result", query, "--reset", fmt.Sprintf("rm -f '%s'*", path))
		app.command = append(app.command, path)
	}
	args = append(args, fmt.Sprint("--exactly-once=", app.exactlyOnce), "--")
	cmd := exec.CommandContext(t.Context(), fixture.Cache("gregor"), append(args, app.command...)...)
	cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), "NODE_PATH="+fixture.Cache("node", "node_modules"))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()

	var report struct {
		Scenarios []struct{ Scenario, Verdict, Log string }
	}
	if json.Unmarshal(out, &report) != nil || len(report.Scenarios) != 12 {
		t.Fatalf("want a report of 12 scenarios, got %v:\n%s%s", err, out, &stderr)
	}
	for _, s := range report.Scenarios {
		want := []string{"ok", "repeated"}
		switch {
		case app.hasDatabase && slices.Contains(needTopic, s.Scenario):
			want = []string{"left out"}
		case app.counts && slices.Contains(app.mayLose, s.Scenario):
			want = []string{"ok", "changed"}
		case app.findings[s.Scenario] != "":
			want = []string{app.findings[s.Scenario]}
		case slices.Contains(app.mayLose, s.Scenario):
			want = append(want, "lost")
		case app.exactlyOnce:
			want = []string{"ok"}
		}
		if s.Scenario == "split-then-killed" && app.findings[s.Scenario] == "" { // It needs a batch, which depends on the timing.
			want = append(want, "left out", "unknown")
		}
		if !slices.Contains(want, s.Verdict) {
			log, _ := os.ReadFile(s.Log)
			t.Errorf("%s is %s, want one of %q; the log:\n%s", s.Scenario, s.Verdict, want, log)
		}
	}

	if status := cmd.ProcessState.ExitCode(); (status == 1) != (len(app.findings) > 0) {
		t.Errorf("the exit status is %d with %d expected findings", status, len(app.findings))
	}
	if t.Failed() {
		t.Logf("the report:\n%s", out)
	}
}
