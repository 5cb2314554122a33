// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/freeport"
)

// terminal runs commands with the same flags for the connection.
type terminal struct {
	testing.TB
	flags []string
}

// expect returns standard output. want is looked for in both outputs, whose white space is made single spaces.
func (t terminal) expect(input, line string, status int, want string) string {
	t.Helper()
	var out, errs bytes.Buffer
	args := append(strings.Fields("gregor "+line), t.flags...)
	got := Main(t.Context(), args, &Env{In: strings.NewReader(input), Out: &out, Err: &errs})
	if text := strings.Join(strings.Fields(out.String()+errs.String()), " "); got != status || !strings.Contains(text, want) {
		t.Fatalf("%q: status %d, want %d and %q in\n%.3000s%s", args, got, status, want, &out, &errs)
	}
	return out.String()
}

// startWithLogins returns a broker whose own address gives all rights, and the address of its listener with SCRAM.
func startWithLogins(t *testing.T) (b *brokertest.Broker, root terminal, sasl string) {
	plain, sasl := assert.Must(freeport.Addr()), assert.Must(freeport.Addr())
	listeners := "PLAINTEXT://" + plain + ",SASL_PLAINTEXT://" + sasl
	b = brokertest.Start(t, brokertest.Override("listeners="+listeners), brokertest.Override("advertised.listeners="+listeners),
		brokertest.Override("sasl.enabled.mechanisms=SCRAM-SHA-512"), brokertest.Override("super.users=User:ANONYMOUS"),
		brokertest.Override("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	return b, terminal{t, []string{"-b", plain}}, sasl
}

func loggedIn(t *testing.T, address, user, password string) terminal {
	return terminal{t, []string{
		"-Xbootstrap.servers=" + address, "-Xsecurity.protocol=sasl_plaintext", "-Xsasl.username=" + user, "-Xsasl.password=" + password,
	}}
}

const declarations = `topics:
  - name: orders
    partitions: 2
    replicas: 1
    config:
      retention.ms: 30d
users:
  - name: alice
    roles: [billing]
roles:
  - name: billing
    acls:
      - topic: orders*
        allow: [read, write]
quotas:
  - user: alice
    client: <default>
    limits:
      producer_byte_rate: 1024
`

func TestApplyAndExport(t *testing.T) {
	t.Parallel()
	_, root, _ := startWithLogins(t)
	exported := func() string { return strings.SplitN(root.expect("", "export", 0, ""), "\n", 3)[2] }

	root.expect(declarations, "apply -f - --dry-run", 0, "Planned 4 changes")
	root.expect(declarations, "apply -f - --check --json", 1, `"applied": false, "changes": [ { "action": "create", "kind": "topic"`)
	for wrong, want := range map[string]string{
		"topics:\n- name: b\n  config:\n    retension.ms: 1":      "line 24: topic b: Unknown topic config name",
		"topics:\n- name: b\n  replicas: 2":                       "line 23: topic b:",
		"quotas:\n- {user: b, limits: {producer_byte_rate: 0.5}}": "line 22: quota of user b:",
		"users:\n- name: b\n  passwordFile: missing":              "line 23: passwordFile:",
	} {
		root.expect(declarations+"---\n"+wrong, "apply -f -", 1, want)
	}
	assert.Equal(t, "after plans and wrong files", exported(), "{}\n")

	root.expect(declarations, "apply -f -", 0, "Applied 4 changes.")
	root.expect(declarations, "apply -f - --check", 0, "Nothing to change.")
	root.expect("topics: [{name: orders}]", "apply -f -", 1, "the default may delete records")
	assert.Equal(t, "export", exported(), declarations)

	changed := strings.NewReplacer("partitions: 2", "partitions: 3", "30d", "1d", "read, write", "read", "1024", "99").Replace(declarations)
	root.expect(changed, "apply -f -", 0, "change topic orders (LOSS OF DATA)")
	assert.Equal(t, "export after changes", exported(), changed)
	root.expect("topics: [{name: orders}]", "apply -f -", 0, "- retention.ms: 1d Applied 1 change.")

	root.expect(strings.ReplaceAll(changed, "\n  - ", "\n  - absent: true\n    "), "apply -f -", 0, "Applied 4 changes, 1 with a loss")
	assert.Equal(t, "after deleting", exported(), "{}\n")
}

func TestApplyPasswordsAndRights(t *testing.T) {
	t.Parallel()
	_, root, sasl := startWithLogins(t)
	path := filepath.Join(t.TempDir(), "password")
	file := fmt.Sprintf("users: [{name: ops, passwordFile: %q, mechanisms: [SCRAM-SHA-256, SCRAM-SHA-512], ", path) +
		"acls: [{cluster: true, allow: alter}, {topic: a*, allow: [create, describe, describe-configs]}]}]"

	assert.NoError(t, os.WriteFile(path, []byte("\ufefff\"ï rst\r\n"), 0o600))
	root.expect(file, "apply -f -", 0, "+ password")
	root.expect(file, "apply -f - --check", 1, "unknown whether it differs")
	root.expect(file, "apply -f - --login-brokers "+sasl, 0, "Nothing to change.")

	assert.NoError(t, os.WriteFile(path, []byte("second"), 0o600))
	loggedIn(t, sasl, "ops", `f"ï rst`).expect(file+"\ntopics: [{name: a1}]", "apply -f -", 0, "~ password for SCRAM-SHA-512")
	ops := loggedIn(t, sasl, "ops", "second")
	ops.expect(file, "apply -f -", 0, "Nothing to change.")

	ops.expect("topics: [{name: a2}, {name: a1, absent: true}]", "apply -f -", 1, "changed: standard input, line 1: topic a1: this user may")
	ops.expect("topics: [{name: hidden, absent: true}]", "apply -f - --check", 1, "line 1: topic hidden:")
	ops.expect("", "export", 1, "--only topics")
	ops.expect("", "export --only topics", 0, "name: a1")

	root.expect("users: [{name: ops, acls: [{cluster: true, allow: describe}]}]", "apply -f -", 0, "Applied")
	ops.expect(file, "apply -f -", 1, "nothing was changed: cannot change users, ACLs and roles")
	root.expect("users: [{name: ops, absent: true}]", "apply -f -", 0, "- password")
	root.expect("", "user list --json", 0, "[]")
}

func TestApplyCompletesAnInterruptedRun(t *testing.T) {
	t.Parallel()
	b, root, _ := startWithLogins(t)

	b.Fail(kmsg.CreateACLs, kerr.UnknownServerError, 1)
	root.expect(declarations, "apply -f -", 1, "applied in part")
	root.expect(declarations, "apply -f - --check", 1, "Planned 2 changes")

	b.Drop(kmsg.CreateACLs, 2)
	root.expect(declarations, "apply -f -", 0, "Applied 2 changes")
	root.expect(declarations, "apply -f - --check", 0, "Nothing to change")
}

func TestApplyExampleOfGuide(t *testing.T) {
	t.Parallel()
	_, root, _ := startWithLogins(t)
	_, example, _ := strings.Cut(string(assert.Must(os.ReadFile("../../docs/guide/apply.md"))), "```yaml")
	example, _, _ = strings.Cut(strings.Replace(example, "replicas: 3", "replicas: 1", 1), "```")

	dir := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "alice.txt"), []byte("secret"), 0o600))
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "cluster.yaml"), []byte(example), 0o600))
	root.flags = append(root.flags, "-f", filepath.Join(dir, "cluster.yaml"))
	root.expect("", "apply", 0, "Applied 5 changes.")
}

// BenchmarkApply shows how the time grows with the topics. It includes the work of a broker with its files in memory.
func BenchmarkApply(b *testing.B) {
	sizes := []int{1000, 10_000}
	if testing.Short() {
		sizes = []int{100}
	}

	for _, topics := range sizes {
		var file strings.Builder
		file.WriteString("topics:\n")
		for i := range topics {
			fmt.Fprintf(&file, "  - name: topic-%d # a comment\n    partitions: 1\n    config:\n      retention.ms: 30d\n", i)
		}

		b.Run(fmt.Sprint(topics), func(b *testing.B) {
			seconds := map[string]float64{}
			for b.Loop() {
				broker := brokertest.Start(b)
				for _, step := range [][4]string{
					{"create", file.String(), "apply -f -", "Applied"},
					{"again", file.String(), "apply -f -", "Nothing to change"},
					{"change", strings.ReplaceAll(file.String(), "30d", "60d"), "apply -f -", "Applied"},
					{"export", "", "export", "60d"},
				} {
					began := b.Elapsed()
					terminal{b, []string{"-b", broker.Addr()}}.expect(step[1], step[2], 0, step[3])
					seconds[step[0]] += (b.Elapsed() - began).Seconds()
				}
				broker.Stop()
			}

			for step, sum := range seconds {
				b.ReportMetric(sum/float64(b.N), "s/"+step)
			}
		})
	}
}
