// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// trial is a section that starts servers of its own on the reader's machine.
type trial struct {
	output string // a part of what its last block prints
	// separate blocks each begin in an empty directory.
	separate bool
	// before and after stand for what the reader has, and for a check.
	before, after string
}

var trials = map[string]trial{
	"backup.md#Backup":                                 {output: "hello"},
	"cluster.md#A cluster on one machine":              {after: "until gregor cluster status --check; do sleep 1; done", output: "voters 1,2,3"},
	"configuration.md#Which value is used":             {before: "echo log.dirs=data > server.properties", output: "GREGOR_LOG_RETENTION_HOURS"},
	"console-access.md#Authentication and permissions": {after: "cat server.log", output: "https://"},
	"disaster-recovery.md#Try it on a laptop":          {output: "one\ntwo\nthree\nfour\n"},
	"migrating.md#Try it on a laptop":                  {output: "three\nfour\n"},
	"security.md#In one command":                       {separate: true, output: "added admin"},
	"security.md#Replace the generated CA":             {before: securedNode, after: verifyWithNewCA, output: "Verification: OK"},
	"services.md#Authentication and permissions":       {before: curlWithoutTerminal, output: "[]"},
	"services.md#Services":                             {after: "cat server.log", output: ":9082"},
	"tiered-storage.md#Tiered storage":                 {output: "1\n2\n3\n"},
	"tls.md#Key stores and trust stores":               {output: "TOPIC"},
	"troubleshooting.md#Choose the addresses":          {after: "gregor cluster show", output: "localhost:9092"},
}

// curlWithoutTerminal has curl read the password of --secure from its input, which it does if it has no terminal.
const curlWithoutTerminal = `curl() {
  sed -n 's/.*password="\(.*\)";/\1/p' gregor-data/security/admin.properties | setsid -w curl --silent --show-error --fail "$@"
}`

// securedNode leaves the files of a stopped node, and a copy of its CA.
const securedNode = `serve gregor server --secure
kill "$server"; wait "$server"; server=
cp gregor-data/security/ca.pem old-ca.pem`

// verifyWithNewCA requires that the node's certificate is of the new CA, and not of the old one.
const verifyWithNewCA = `verify() { openssl s_client -connect localhost:9092 -verify_hostname localhost -verify_return_error -CAfile "$1" </dev/null; }
if verify old-ca.pem; then exit 1; fi
verify gregor-data/security/ca.pem`

func trialSections() []string { return slices.Sorted(maps.Keys(trials)) }

// trialShell defines serve, which stands for a second terminal: it ends the last server, and starts the next. The shell ends
// all that it has started.
const trialShell = `trap 'status=$?; set +e; kill $(jobs -p) 2>/dev/null; wait; exit $status' EXIT
serve() {
  if [ -n "${server:-}" ]; then kill "$server"; wait "$server"; fi
  : >server.log
  "$@" >>server.log 2>&1 &
  server=$!
  until grep -qE 'started in|Ctrl-C' server.log; do kill -0 "$server" || { cat server.log; return 1; }; sleep 0.2; done
}
`

var foregroundServer = regexp.MustCompile(`(?m)^gregor (server|cluster dev)\b[^&\n\\]*$`)

// TestProceduresOnOneMachine runs each trial in a network namespace, so that it has the ports of the page.
func TestProceduresOnOneMachine(t *testing.T) {
	if onlyRequiredProcedures() {
		t.Skip("they are not required of every change")
	}
	t.Parallel()
	g := readGuide(t)
	for name, trial := range trials {
		t.Run(strings.Replace(name, ".md#", " ", 1), func(t *testing.T) {
			t.Parallel()
			scripts := g[name].scripts
			if !trial.separate {
				scripts = []string{strings.Join(scripts, "")}
			}

			lab := newTestNetwork(t, 1)
			for _, script := range scripts[:len(scripts)-1] {
				assert.NoError(t, startTrial(t, lab, script).expect(0, ""))
			}
			last := fmt.Sprintln(trial.before) + scripts[len(scripts)-1] + trial.after
			assert.NoError(t, startTrial(t, lab, last).expect(0, trial.output))
		})
	}
}

func startTrial(t *testing.T, lab *testNetwork, script string) *typedCommand {
	bin := t.TempDir()
	assert.NoError(t, os.Symlink(gregor, filepath.Join(bin, "gregor")))
	script = strings.ReplaceAll(foregroundServer.ReplaceAllString(script, "serve $0"), "broker.example.com", "localhost")

	cmd := exec.Command("ip", "netns", "exec", lab.namespace(1), "bash", "-e", "-o", "pipefail", "-c", trialShell+script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "KAFKA_PROFILE_DIR=")
	return startTyped(t, cmd, script)
}
