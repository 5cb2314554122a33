// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/brokertest"
	"gregor/internal/cli/command"
	"gregor/internal/cli/link"
	"gregor/internal/client"
	"gregor/internal/client/aclname"
	"gregor/internal/service/connect/store"
	"gregor/internal/service/linksource"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// terminal runs commands with the same flags for the connection.
type terminal struct {
	*testing.T
	flags  string
	prompt bool
	// beforeInput is called when the command begins to read its input.
	beforeInput func()
}

// emptyReader calls itself, and has no bytes.
type emptyReader func()

func (r emptyReader) Read([]byte) (int, error) {
	if r != nil {
		r()
	}
	return 0, io.EOF
}

// expect looks for want in both outputs and the error, whose white space is made single spaces. It returns that text.
func (t terminal) expect(input, line string, succeeds bool, want string) string {
	t.Helper()
	var out strings.Builder
	env := &command.Env{In: io.MultiReader(emptyReader(t.beforeInput), strings.NewReader(input)), Out: &out, Err: &out, Prompt: t.prompt}
	root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
	root.AddCommand(Command(env), Export(env), link.Command(env))
	root.SetArgs(strings.Fields(line + " " + t.flags))

	err := root.ExecuteContext(t.Context())
	text := strings.Join(strings.Fields(fmt.Sprint(out.String(), " ", err)), " ")
	if (err == nil) != succeeds || !strings.Contains(text, want) {
		t.Fatalf("%s: got %q, want %q and success: %t", line, text, want, succeeds)
	}
	return text
}

// startSecured returns a terminal with all rights, and the address of a listener with SCRAM.
func startSecured(t *testing.T, more ...brokertest.Option) (root terminal, sasl string) {
	plain, sasl := assert.Must(freeport.Addr()), assert.Must(freeport.Addr())
	listeners := "PLAINTEXT://" + plain + ",SASL_PLAINTEXT://" + sasl
	for _, setting := range []string{
		"listeners=" + listeners, "advertised.listeners=" + listeners, "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"super.users=User:ANONYMOUS", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	} {
		more = append(more, brokertest.Override(setting))
	}

	brokertest.Start(t, more...)
	return terminal{T: t, flags: "-b " + plain}, sasl
}

func TestPruneReadsTheStoredConnectors(t *testing.T) {
	t.Parallel()
	root, sasl := startSecured(t)
	dir := t.TempDir()
	writeTree(t, dir, map[string]string{
		"password": "secret",
		"before.yaml": `{topics: [{name: s.dead}, {name: s.positions}, {name: s.old}, {name: connect-configs, partitions: 1}],
			users: [{name: ci, passwordFile: password,
				acls: [{cluster: true, allow: all}, {topic: s.*, allow: all}, {topic: connect-configs, allow: describe}]}]}`,
	})
	root.expect("", "apply -f "+filepath.Join(dir, "before.yaml"), true, "Applied")
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(strings.TrimPrefix(root.flags, "-b "))))
	defer cl.Close()
	stored := store.ConnectorRecord("c", map[string]string{
		"errors.deadletterqueue.topic.name": "s.dead", "offsets.storage.topic": "s.positions",
	}, "")
	record := &kgo.Record{Topic: "connect-configs", Key: []byte(stored.Key), Value: stored.Value}
	assert.NoError(t, cl.ProduceSync(t.Context(), record).FirstErr())

	const prune = "apply --prune --prefix s. -f - --dry-run"
	root.expect("topics: []", prune, true, "keep topic s.dead: connector c has it as its errors.deadletterqueue.topic.name "+
		"keep topic s.positions: connector c has it as its offsets.storage.topic Planned 1 change")
	root.expect("topics:", prune, false, "topics has no value")

	ci := terminal{T: t, flags: "-b " + sasl + " -Xsecurity.protocol=sasl_plaintext -Xsasl.password=secret -Xsasl.username=ci"}
	ci.expect("topics: []", prune, true, "whose workers are stopped, because this user may not read connect-configs delete topic s.dead")

	joinAsWorker(t, cl)
	root.expect("topics: []", prune, true, "Planned 1 change")
	ci.expect("topics: [{name: s.new}]", "apply --prune --prefix s. -f - --yes", false, "Applied 1 change. 3 topics could not be pruned. "+
		"--prune is incomplete: it keeps 3 topics that a running connector may need, because this user may not read connect-configs")
	ci.expect("topics: [{name: s.new}]", "apply --prune --prefix s. -f - --check --json", false, `"undecided": true`)
	ci.expect("topics: [{name: s.new}, {name: s.dead}, {name: s.positions}, {name: s.old, absent: true}]", prune, true, "Planned 1 change")
}

// joinAsWorker gives a group of Connect a member.
func joinAsWorker(t *testing.T, cl *kgo.Client) {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.ProtocolType, req.InstanceID = "workers", "connect", new("worker")
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 600_000, 600_000
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "sessioned"}}
	await.Until(t, "the worker joins", func() (bool, string) {
		resp, err := req.RequestWith(t.Context(), cl)
		return err == nil && resp.ErrorCode == 0, fmt.Sprint(resp, err)
	})
}

func TestReversibleOnlyKeepsAProtectionThatKeepsRecords(t *testing.T) {
	t.Parallel()
	root, _ := startSecured(t)
	declare := func(config string) string { return "topics: [{name: t, config: {" + config + "}}]" }
	const line = "apply -f - --reversible-only"
	root.expect(declare("gregor.protected: true"), line, true, "Applied")
	root.expect(declare("gregor.protected: false"), line, false, "retention.ms: -1 -> 7d (deletes records that are kept now)")
	root.expect(declare("gregor.protected: false, retention.ms: -1"), line, true, "Applied")
}

func TestPrune(t *testing.T) {
	t.Parallel()
	root, sasl := startSecured(t, brokertest.Override("registry.kafkastore.topic=s.types"))
	dir := t.TempDir()
	writeTree(t, dir, map[string]string{
		"password": "secret", "files/topics.yaml": "topics: [{name: s.orders}]", "files/access.yaml": "{users: [], quotas: []}",
		"before.yaml": `{topics: [{name: s.orders}, {name: s.old}, {name: s.app-a-changelog}, {name: other},
				{name: s.types, config: {cleanup.policy: compact}}],
			users: [{name: s.me, passwordFile: password, acls: [{cluster: true, allow: all}, {topic: '*', allow: all}]},
				{name: s.gone, passwordFile: password}, {name: few, passwordFile: password, acls: [{topic: '*', allow: all}]}],
			quotas: [{user: s.gone, limits: {producer_byte_rate: 1MiB}}]}`,
	})
	root.expect("", "apply -f "+filepath.Join(dir, "before.yaml"), true, "Applied 9 changes.")

	as := func(user string) terminal {
		return terminal{T: t, flags: "-b " + sasl + " -Xsecurity.protocol=sasl_plaintext -Xsasl.password=secret -Xsasl.username=" + user}
	}
	prune := "apply --prune --prefix s. -f " + filepath.Join(dir, "files")
	as("few").expect("", prune+" --yes", false, "cannot find the topics of the services")
	as("few").expect("topics: [{name: other, config: {segment.ms: 9d}}]", "apply -f -", true, "if topic other is a mirror")

	me := as("s.me")
	me.expect("", prune+" --dry-run", true, "keep user s.me: it is the user of this command Planned 3 changes")
	me.expect("", prune+" --check --json", false, `"name": "s.old", "line": 0,`)
	me.expect("y\n", prune, false, "--prune deletes topic s.old, user s.gone, quota user s.gone; add --yes")
	me.expect("", prune+" --yes --reversible-only", false, "--prune: delete topic s.old cannot be undone")

	me.prompt = true
	me.expect("{}", prune+" -f -", false, "add --yes")
	me.expect("\n", prune, false, "not confirmed")

	setReadOnly := func(value string) {
		root.expect("topics: [{name: s.old, config: {gregor.read.only: "+value+"}}]", "apply -f -", true, "Applied")
	}
	slow := me
	slow.beforeInput = func() { setReadOnly("true") }
	slow.expect("y\n", prune, false, "has changed since you were asked")
	setReadOnly("false")
	slow.beforeInput = func() {
		root.expect("topics: [{name: s.old, absent: true}]", "apply -f -", true, "Applied")
		setReadOnly("false")
	}
	slow.expect("y\n", prune, false, "has changed since you were asked")

	me.expect("y\n", prune, true, "Applied 3 changes")
	me.expect("", prune+" --check", true, "Nothing to change.")

	left := root.expect("", "export", true, "")
	for name, want := range map[string]bool{
		"s.orders": true, "s.app-a-changelog": true, "s.types": true, "other": true, "s.me": true, "few": true,
		"s.old": false, "s.gone": false,
	} {
		assert.Equal(t, "the cluster has "+name, strings.Contains(left, ": "+name+" "), want)
	}
}

func TestReversibleOnly(t *testing.T) {
	t.Parallel()
	root, sasl := startSecured(t)
	dir := t.TempDir()
	writeTree(t, dir, map[string]string{"p": "first", "user.yaml": "users: [{name: a, passwordFile: p}]"})
	apply := "apply -f - --login-brokers " + sasl + " -f " + filepath.Join(dir, "user.yaml")

	root.expect("topics: [{name: t, partitions: 1}]", apply+" --reversible-only", true, "Applied 2 changes.")
	const grown = "topics: [{name: u}, {name: t, partitions: 2, config: {segment.ms: 9d}}]"
	root.expect(grown, apply+" --reversible-only", false, "standard input, line 1: change topic t cannot be undone")
	root.expect(grown, apply+" --dry-run --json", true, `"irreversible": [ "a topic cannot get fewer partitions" ], "file": "standard input"`)
	root.expect(grown, apply, true, "! cannot be undone: a topic cannot get fewer partitions Applied 2 changes; 1 cannot be undone.")

	writeTree(t, dir, map[string]string{"p": "second"})
	root.expect("{}", apply+" --reversible-only", false, "user.yaml, line 1: change user a cannot be undone")
}

func TestRuleThatAnEarlierReleaseHasStored(t *testing.T) {
	t.Parallel()
	root, _ := startSecured(t)
	const account = "system:serviceaccount:shop:web"
	const file = "{roles: [{name: r}], users: [{name: '" + account + "', roles: r}]}"
	root.expect(file, "apply -f -", false, "nothing was changed: standard input, line 1: this would have no effect")

	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(strings.TrimPrefix(root.flags, "-b "))))
	defer cl.Close()
	assert.NoError(t, client.CreateACLs(t.Context(), cl, []client.ACL{aclname.Binding("Role:r", account)}))

	// A run that changes something returns when the broker has applied all changes before it.
	root.expect("topics: [{name: t}]", "apply -f -", true, "Applied")
	root.expect(file, "apply -f -", true, "1 declaration is not in effect")
	root.expect(file, "apply -f - --check --json", false, `"not_in_effect": [ "standard input, line 1: this is stored`)
	root.expect("", "export", true, "note: a stored rule has no effect")

	corrected := strings.Replace(file, "name: '"+account, "name: '"+account+"', absent: true}, {name: 'User:"+account, 1)
	root.expect(corrected, "apply -f -", true, "Applied 2 changes.")
	root.expect(corrected, "apply -f - --check", true, "Nothing to change.")
}

type builtinBuilder struct{}

func (builtinBuilder) BuildPrincipal(c broker.Connection) (string, error) { return c.Principal, nil }

func TestOnlyTheBrokersKnowWhetherARuleBindsSomebody(t *testing.T) {
	t.Parallel()
	const user, quota = "users: [{name: 'spiffe://shop/web', acls: [{topic: t, deny: read}]}]", "quotas: [{user: '*', limits: {request_percentage: 1}}]"

	builtin, _ := startSecured(t)
	builtin.expect(user, "apply -f -", false, "this would have no effect")
	builtin.expect(quota, "apply -f -", false, "this would have no effect")

	custom, _ := startSecured(t, brokertest.Rules(broker.Rules{PrincipalBuilder: builtinBuilder{}}))
	custom.expect(user, "apply -f -", true, "it is unknown whether this has an effect")
	custom.expect(user, "apply -f - --check", true, "Nothing to change.")

	open := terminal{T: t, flags: "-b " + brokertest.Start(t).Addr()}
	open.expect(quota, "apply -f -", true, "write <default> create quota")
}

// startTarget starts a node with a link's source. The nodes of brokertest have no client for sources.
func startTarget(t *testing.T, source string) terminal {
	sources, address := t.TempDir(), assert.Must(freeport.Addr())
	writeTree(t, sources, map[string]string{"old.properties": "bootstrap.servers=" + source})
	b := assert.Must(broker.New(broker.Config{Log: slog.DiscardHandler, Overrides: []string{
		"gregor.link.sources.dir=" + sources, "log.dirs=" + t.TempDir(), "listeners=PLAINTEXT://" + address,
		"gregor.http.listener=none", "gregor.durable=false",
	}}))
	b.Services().SetLinkSources(linksource.Open)
	assert.NoError(t, b.Start(t.Context()))
	t.Cleanup(func() { assert.NoError(t, b.Stop()) })
	return terminal{T: t, flags: "-b " + address}
}

func TestOneFileDuringAMove(t *testing.T) {
	t.Parallel()
	address := brokertest.Start(t).Addr()
	source, target := terminal{T: t, flags: "-b " + address}, startTarget(t, address)
	const file = "topics: [{name: orders, partitions: 1, config: {retention.ms: 7d}}]"
	longer := strings.Replace(file, "7d", "30d", 1)

	source.expect(file, "apply -f -", true, "Applied")
	target.expect("", "link create old --topics orders", true, "")
	target.expect("", "link sync old", true, "")
	target.expect(file, "apply -f - --check", true, "Nothing to change.")
	target.expect(longer, "apply -f -", true, "follows its source until it is promoted: it has retention.ms: 7d Nothing to change.")
	target.expect(longer, "apply -f - --check", false, "not in effect")
	target.expect("topics: []", "apply -f - --prune --prefix ord --yes", true, "keep topic orders: it is a mirror of link old")

	source.expect(strings.Replace(file, "7d", "7d, gregor.read.only: true", 1), "apply -f -", true, "Applied")
	target.expect("", "link promote old orders", true, "")
	source.expect(file, "apply -f -", true, "keeps gregor.read.only: true")
	source.expect("", "export", true, `gregor.read.only: "true"`)
	target.expect(longer, "apply -f -", true, "~ retention.ms: 7d -> 30d")
}
