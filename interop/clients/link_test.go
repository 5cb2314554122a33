//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/await"
	"gregor/internal/testing/everynode"
	"gregor/interop/fixture"
)

const plainLogin = "org.apache.kafka.common.security.plain.PlainLoginModule required "

func runGregor(t *testing.T, addrs string, args ...string) fixture.Result {
	t.Helper()
	return fixture.Tool(t, "", fixture.Cache("gregor"), append(args, "--brokers", addrs)...)
}

// writeSource writes the file of a link whose user is "link".
func writeSource(t *testing.T, dir, link, addrs, password string, more ...string) {
	t.Helper()
	lines := append([]string{
		"bootstrap.servers=" + addrs, "sasl.mechanism=PLAIN", fmt.Sprintf(`sasl.jaas.config=%susername="link" password=%q;`, plainLogin, password),
	}, more...)
	file := filepath.Join(dir, link+".properties")
	fixture.Check(t, os.WriteFile(file+".new", []byte(strings.Join(lines, "\r\n")), 0o600))
	fixture.Check(t, os.Rename(file+".new", file))
}

// grantLink gives the link's user operations on all topics, and Describe and DescribeConfigs on all groups.
func grantLink(t *testing.T, addrs string, operations ...kadm.ACLOperation) {
	t.Helper()
	link := func() *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:link").ResourcePatternType(kadm.ACLPatternLiteral)
	}
	for _, acls := range []*kadm.ACLBuilder{
		link().Topics("*").Operations(operations...), link().Groups("*").Operations(kadm.OpDescribe, kadm.OpDescribeConfigs),
	} {
		everynode.CreateACLs(t, fixture.Connect(t, addrs), acls)
	}
}

// awaitStatus waits until the status of a link has a text, within the JSON of a mirror if one is named. It asks for
// rounds meanwhile, which would otherwise be five seconds apart.
func awaitStatus(t *testing.T, addrs, link, topic, text string) {
	t.Helper()
	await.Until(t, fmt.Sprintf("the status of %s %s has %q", link, topic, text), func() (bool, string) {
		runGregor(t, addrs, "link", "sync", link, "--timeout", "50ms")
		result := runGregor(t, addrs, "link", "status", link, "--json")
		var links []linkstatus.Link
		if json.Unmarshal([]byte(result.Out), &links) != nil || topic == "" {
			return strings.Contains(result.Out, text), result.Out + result.Errs
		}
		m := links[0].Mirror(topic)
		return m != nil && strings.Contains(fmt.Sprintf("%s %s %+v %+v", m.State, m.Problem, m.Written, m.Missed), text), result.Out
	})
}

func wantRefusal(t *testing.T, result fixture.Result, text string) {
	t.Helper()
	if result.Status == 0 || !strings.Contains(result.Errs, text) {
		t.Errorf("status %d with %q, want a failure with %q", result.Status, result.Out+result.Errs, text)
	}
}

// linked is a source with TLS, SASL and access control, and a target. Their plain listeners are for the test.
type linked struct {
	*testing.T
	source, target  *fixture.Server
	dir, secureAddr string
}

func startLinked(t *testing.T, sourceSettings, targetSettings []string) *linked {
	l := &linked{T: t, source: fixture.NewServer(t), target: fixture.NewServer(t), dir: t.TempDir(), secureAddr: fixture.FreeAddr(t)}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	fixture.Check(t, err)
	template := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	template.Subject.CommonName = "source"
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	fixture.Check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	fixture.Check(t, err)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	store := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), certificate...)
	fixture.Check(t, os.WriteFile(filepath.Join(l.dir, "ca.pem"), certificate, 0o600))
	fixture.Check(t, os.WriteFile(filepath.Join(l.dir, "node.pem"), store, 0o600))

	both := []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
		"gregor.link.sources.dir=" + l.dir, "ssl.keystore.type=PEM", "ssl.keystore.location=" + filepath.Join(l.dir, "node.pem"),
		"sasl.enabled.mechanisms=PLAIN", "listener.name.sasl_ssl.plain.sasl.jaas.config=" + plainLogin + `user_link="secret";`,
	}
	l.source.Settings[0] += ",SASL_SSL://" + l.secureAddr
	l.source.Settings = slices.Concat(l.source.Settings, both, sourceSettings)
	l.target.Settings = slices.Concat(l.target.Settings, both[:6], targetSettings)
	l.source.Start()
	l.target.Start()
	return l
}

func (l *linked) writeSource(addr, password string) {
	writeSource(l.T, l.dir, "old", addr, password,
		"security.protocol=SASL_SSL", "ssl.truststore.type=PEM", "ssl.truststore.location="+filepath.Join(l.dir, "ca.pem"))
}

func (l *linked) link(args ...string) fixture.Result {
	l.Helper()
	return runGregor(l.T, l.target.Addr, append([]string{"link"}, args...)...)
}

func (l *linked) await(topic, text string) {
	l.Helper()
	awaitStatus(l.T, l.target.Addr, "old", topic, text)
}

// fill creates topics if they are missing, and writes three records to each.
func (l *linked) fill(s *fixture.Server, topics ...string) {
	l.Helper()
	for _, topic := range topics {
		runGregor(l.T, s.Addr, "topic", "create", topic, "-p", "1")
		fixture.Tool(l.T, "a\nb\nc\n", fixture.Cache("gregor"), "produce", topic, "--brokers", s.Addr).Good(l.T)
	}
}

func (l *linked) wantRecords(topic string, n int) {
	l.Helper()
	if got := len(readTopic(l.T, l.target.Addr, topic)); got != n {
		l.Errorf("%s has %d records in the target, want %d", topic, got, n)
	}
}

func get(t *testing.T, method, url, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	fixture.Check(t, err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	fixture.Check(t, err)
	return resp.StatusCode, string(text)
}

func TestLinkRefusesWrongSettings(t *testing.T) {
	t.Parallel()
	audit := filepath.Join(t.TempDir(), "audit.log")
	l := startLinked(t, nil, []string{"gregor.audit.file=" + audit})
	l.fill(l.source, "orders", "taken")
	l.fill(l.target, "taken")
	wantRefusal(t, l.link("create", "old"), "old.properties does not exist")
	wantRefusal(t, l.link("create", "../old"), "The name of a link")
	wantRefusal(t, l.link("sync", "old"), "There is no link old")
	l.writeSource(fixture.FreeAddr(t), "secret")
	wantRefusal(t, l.link("create", "old"), "bootstrap.servers")
	l.writeSource(l.secureAddr, "wrong")
	wantRefusal(t, l.link("create", "old"), "refuses the credentials")
	writeSource(t, l.dir, "old", l.secureAddr, "secret", "security.protocol=SASL_SSL")
	wantRefusal(t, l.link("create", "old"), "ssl.truststore.location")
	writeSource(t, l.dir, "old", l.target.Addr, "secret")
	wantRefusal(t, l.link("create", "old"), "the id of this cluster")
	l.writeSource(l.secureAddr, "secret")
	wantRefusal(t, l.link("create", "old", "--topics", "*"), "no regular expression")

	if out := l.link("create", "old").Good(t).Out; !strings.Contains(out, "that its user may describe") {
		t.Errorf("a user without rights: %s", out)
	}
	grantLink(t, l.source.Addr, kadm.OpDescribe)
	l.await("", "lacks the permission DescribeConfigs")
	grantLink(t, l.source.Addr, kadm.OpDescribeConfigs)
	l.await("orders", "lacks the permission Read")
	grantLink(t, l.source.Addr, kadm.OpRead)
	wantRefusal(t, l.link("sync", "old"), "Topic taken is not copied. A topic of this name exists here")
	l.wantRecords("orders", 3)
	l.wantRecords("taken", 3)

	wantRefusal(t, fixture.Tool(t, "x\n", fixture.Cache("gregor"), "produce", "orders", "--brokers", l.target.Addr), "mirror")
	wantRefusal(t, l.link("delete", "old"), "still has mirrors: orders")
	wantRefusal(t, l.link("failover", "old"), "--yes")
	wantRefusal(t, l.link("promote", "old", "--timeout", "1s"), "gregor.read.only=true")
	l.wantRecords("orders", 3)

	grant := kadm.NewACLs().Allow("User:link").Clusters().Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral)
	everynode.CreateACLs(t, fixture.Connect(t, l.source.Addr), grant)
	added := l.link("copy-access", "old", "--apply").Good(t).Out
	left := l.link("copy-access", "old").Good(t).Out
	if read := "allow User:link to read topic *"; !strings.Contains(added, read) || strings.Contains(left, read) ||
		!strings.Contains(left, "describe cluster") {
		t.Errorf("copy-access has printed %q and then %q, want the topics' ACLs added, and the cluster's left", added, left)
	}
	trail, err := os.ReadFile(audit)
	if err != nil || !strings.Contains(string(trail), "promote link old, topics orders") {
		t.Errorf("the audit log has %s, %v, want the promotion", trail, err)
	}
}

func TestLinkNeverDiscardsRecords(t *testing.T) {
	t.Parallel()
	metrics := fixture.FreeAddr(t)
	l := startLinked(t, nil, []string{"gregor.http.listener=" + metrics})
	l.fill(l.source, "shorter", "recreated", "trimmed")
	grantLink(t, l.source.Addr, kadm.OpRead, kadm.OpDescribeConfigs)
	l.writeSource(l.secureAddr, "secret")
	l.source.Stop()
	data, older := filepath.Join(l.source.Dir, "data"), filepath.Join(t.TempDir(), "data")
	fixture.Check(t, exec.Command("cp", "-a", data, older).Run())
	l.source.Start()
	l.fill(l.source, "shorter")
	l.link("create", "old").Good(t)
	l.link("sync", "old").Good(t)

	l.source.Stop()
	l.await("", "the source does not answer")
	l.link("pause", "old").Good(t)
	fixture.Check(t, os.RemoveAll(data))
	fixture.Check(t, exec.Command("cp", "-a", older, data).Run())
	l.source.Start()
	runGregor(t, l.source.Addr, "topic", "delete", "recreated").Good(t)
	l.fill(l.source, "recreated", "recreated", "trimmed", "trimmed")
	var start kadm.Offsets
	start.AddOffset("trimmed", 0, 7, -1)
	_, err := kadm.NewClient(fixture.Connect(t, l.source.Addr)).DeleteRecords(t.Context(), start)
	fixture.Check(t, err)
	l.link("resume", "old").Good(t)

	l.await("shorter", "stopped Partition 0: The source has lost or replaced offsets 3 to 5")
	l.await("recreated", "stopped The topic was deleted in the source and created again")
	l.await("trimmed", "From:3 To:6")
	l.wantRecords("shorter", 6)
	l.wantRecords("recreated", 3)
	wantRefusal(t, l.link("promote", "old", "shorter"), "can only be failed over to or deleted")
	await.Until(t, "the metrics", func() (bool, string) {
		_, text := get(t, "GET", "http://"+metrics+"/metrics", "")
		return strings.Contains(text, `gregor_link_mirrors{link="old",state="stopped"} 2`) &&
			strings.Contains(text, `gregor_link_lag_records{link="old",topic="trimmed"} 0`) &&
			strings.Contains(text, `gregor_cause_active{kind="link_stopped"`), text
	})
	l.link("failover", "old", "shorter", "--yes").Good(t)
	l.fill(l.target, "shorter")
	l.wantRecords("shorter", 9)
	runGregor(t, l.target.Addr, "topic", "delete", "recreated").Good(t)
	l.await("recreated", "copying")
	l.wantRecords("recreated", 6)
}

func TestLinkCopiesSchemasShareGroupsAndSettings(t *testing.T) {
	t.Parallel()
	oldRegistry, newRegistry := "http://"+fixture.FreeAddr(t), "http://"+fixture.FreeAddr(t)
	withRegistry := func(url string) []string {
		return []string{"authorizer.class.name=", "registry.enable=true", "registry.listeners=" + url}
	}
	l := startLinked(t, append(withRegistry(oldRegistry), "log.retention.ms=123456789"), withRegistry(newRegistry))
	register := func(registry, kind, want string) {
		t.Helper()
		await.Until(t, "register "+kind, func() (bool, string) {
			_, text := get(t, "POST", registry+"/subjects/"+kind+"/versions", `{"schema": "\"`+kind+`\""}`)
			return strings.Contains(text, want), text
		})
	}
	register(strings.Replace(oldRegistry, "//", "//link:secret@", 1), "int", `"id":1`)
	l.fill(l.source, "jobs")
	source := fixture.Connect(t, l.source.Addr, kgo.TransactionalID("open"), kgo.DefaultProduceTopic("jobs"))
	fixture.Check(t, client.AlterShareOffsets(t.Context(), source, "workers", map[client.TopicPartition]int64{{Topic: "jobs"}: 1}))
	fixture.Check(t, source.BeginTransaction())
	fixture.Check(t, source.ProduceSync(t.Context(), kgo.StringRecord("open")).FirstErr())
	runGregor(t, l.source.Addr, "config", "set", "group:workers", "share.isolation.level=read_committed").Good(t)
	l.writeSource(l.secureAddr, "secret")
	l.link("create", "old", "--topics", "jobs", "--schemas").Good(t)

	l.link("sync", "old").Good(t)
	wantRefusal(t, runGregor(t, l.target.Addr, "txn", "end", "--at", "jobs/0"), "belongs to the source of link old")
	fixture.Check(t, source.EndTransaction(t.Context(), kgo.TryAbort))
	l.link("sync", "old").Good(t)
	wantRefusal(t, l.link("sync", "old", "workers"), "gets no records from a mirror")
	register(newRegistry, "long", "read-only")
	for resource, want := range map[string]string{"jobs": "123456789", "group:workers": "read_committed"} {
		if out := runGregor(t, l.target.Addr, "config", "show", resource).Good(t).Out; !strings.Contains(out, want) {
			t.Errorf("the settings of %s are %s, want %s among them", resource, out, want)
		}
	}
	l.wantNoShareRecords()

	runGregor(t, l.source.Addr, "config", "set", "jobs", "gregor.read.only=true").Good(t)
	l.link("promote", "old", "jobs").Good(t)
	l.link("failover", "old", "_schemas", "--yes").Good(t)
	register(newRegistry, "int", `"id":1`)
	register(newRegistry, "long", `"id":10002`)
	if got := l.shareFetch(2); len(got) == 0 || got[0].FirstOffset != 1 {
		t.Errorf("the share group acquires %+v after the promotion, want the records from offset 1 on", got)
	}
	runGregor(t, l.source.Addr, "config", "set", "jobs", "gregor.read.only=false").Good(t)
	l.fill(l.source, "jobs")
	l.await("jobs", "From:5 To:8")
	l.link("delete", "old").Good(t)
}

func (l *linked) wantNoShareRecords() {
	if got := l.shareFetch(1); len(got) > 0 {
		l.Errorf("the share group acquires %+v from a mirror, want nothing", got)
	}
}

// shareFetch opens a share session as the member with the given number, and returns what it acquires of jobs.
func (l *linked) shareFetch(member int) []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord {
	cl := fixture.Connect(l.T, l.target.Addr)
	topics, err := kadm.NewClient(cl).ListTopics(l.Context(), "jobs")
	fixture.Check(l.T, err)
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID = new("workers"), new(fmt.Sprintf("AAAAAAAAAAAAAAAAAAAA%dA", member))
	req.MaxWaitMillis, req.MinBytes = 500+30_000*int32(member-1), 1
	req.MaxBytes, req.MaxRecords = 1<<20, 10
	req.BatchSize = 10
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topics["jobs"].ID, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)}}
	resp, err := req.RequestWith(l.Context(), cl.Broker(int(topics["jobs"].Partitions[0].Leader)))
	fixture.Check(l.T, err)
	fixture.Check(l.T, client.CodeError(resp.ErrorCode, resp.ErrorMessage))
	if len(resp.Topics) == 0 {
		return nil
	}
	return resp.Topics[0].Partitions[0].AcquiredRecords
}

// TestLinkPagesOnALaptop runs the commands of the pages' sections for two nodes, on free ports.
func TestLinkPagesOnALaptop(t *testing.T) {
	if testing.Short() {
		t.Skip("the other tests of links cover the same commands")
	}
	t.Parallel()
	for page, want := range map[string]string{"migrating.md": "three\nfour\n", "disaster-recovery.md": "one\ntwo\nthree\nfour\n"} {
		text, err := os.ReadFile(filepath.Join("..", "..", "docs", "guide", page))
		fixture.Check(t, err)
		_, section, _ := strings.Cut(string(text), "## Try it on a laptop")
		script := "cd " + t.TempDir() + "\nPATH=" + fixture.Cache() + ":$PATH\ntrap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n"
		for _, block := range strings.Split(section, "```sh\n")[1:] {
			commands, _, _ := strings.Cut(block, "```")
			script += commands
		}
		for _, port := range []string{"9092", "9192"} {
			_, free, _ := net.SplitHostPort(fixture.FreeAddr(t))
			script = strings.NewReplacer(":"+port, ":"+free, "--port "+port, "--port "+free).Replace(script)
		}
		if out := fixture.Tool(t, "", "bash", "-ec", script).Good(t).Out; !strings.HasSuffix(out, "\n"+want) {
			t.Errorf("%s has printed %s, want it to end with %q", page, out, want)
		}
	}
}
