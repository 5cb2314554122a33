//go:build interop

// SPDX-License-Identifier: Apache-2.0

package security

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

var loginMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI"}

// loginCluster has a listener for each protocol. Its brokers log in at each other with GSSAPI, and at
// the controllers with OAUTHBEARER. Only alice may use the topics alice-*, so that each cell of the table
// also checks the principal.
type loginCluster struct {
	*fixture.Cluster
	cells []loginCell
}

// hostAddr returns a free address with the host name of the brokers' Kerberos principal.
func hostAddr(t *testing.T) string {
	return strings.Replace(fixture.FreeAddr(t), "127.0.0.1", "localhost", 1)
}

func startLoginCluster(t *testing.T, p *providers, nodes int) *loginCluster {
	c := &loginCluster{Cluster: fixture.NewCluster(t, nodes)}
	var voters []string
	addrs := map[string]string{}
	for i, s := range c.Nodes {
		var listeners []string
		for _, name := range []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL", "CONTROLLER"} {
			addrs[name] = hostAddr(t)
			listeners = append(listeners, name+"://"+addrs[name])
		}
		s.Addr, s.Settings[0] = addrs["PLAINTEXT"], "listeners="+strings.Join(listeners, ",")
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, addrs["CONTROLLER"]))
	}
	for i, s := range c.Nodes {
		s.Launch(slices.Concat(p.brokerSettings("sasl_plaintext", "sasl_ssl", "controller"), p.oauthClient("node"), []string{
			fmt.Sprint("node.id=", i+1), "process.roles=broker,controller", "controller.quorum.voters=" + strings.Join(voters, ","),
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL",
			"sasl.enabled.mechanisms=" + strings.Join(loginMechanisms, ","),
			"controller.listener.names=CONTROLLER", "sasl.mechanism.controller.protocol=OAUTHBEARER",
			"inter.broker.listener.name=SASL_SSL", "sasl.mechanism.inter.broker.protocol=GSSAPI",
			"sasl.kerberos.principal.to.local.rules=RULE:[2:$1@$0](kafka@GREGOR.TEST)s/.*/node/,DEFAULT",
			"ssl.keystore.type=PEM", "ssl.keystore.location=" + p.File("node.pem"),
			"ssl.truststore.type=PEM", "ssl.truststore.location=" + p.File("ca.pem"),
			"ssl.client.auth=required", "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node", "allow.everyone.if.no.acl.found=true",
			fmt.Sprint("offsets.topic.replication.factor=", nodes),
			"offsets.topic.num.partitions=3", fmt.Sprint("min.insync.replicas=", min(nodes, 2)),
		})...)
	}
	t.Cleanup(func() { c.end(t, p) })
	c.Await()
	c.cells = []loginCell{{p, addrs["PLAINTEXT"], "PLAINTEXT", ""}, {p, addrs["SSL"], "SSL", ""}}
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		for _, mechanism := range loginMechanisms {
			c.cells = append(c.cells, loginCell{p, addrs[protocol], protocol, mechanism})
		}
	}
	c.prepare(t)
	return c
}

func (c *loginCluster) end(t *testing.T, p *providers) {
	c.Stop()
	for _, s := range c.Nodes {
		if log, err := os.ReadFile(s.Log()); err != nil ||
			strings.Contains(string(log), loginSecret) || strings.Contains(string(log), p.token) {
			t.Errorf("the log has a secret, or cannot be read: %v", err)
		}
	}
}

func (c loginCell) topic(client string) string {
	if c.protocol == "PLAINTEXT" {
		return "open-" + client
	}
	return "alice-" + client + "-" + c.String()
}

// prepare creates the topics, alice's passwords and her ACL, and waits until all nodes know them.
func (c *loginCluster) prepare(t *testing.T) {
	var topics []string
	for _, client := range loginClients {
		for _, cell := range c.cells {
			topics = append(topics, cell.topic(client.name))
		}
	}
	admin := kadm.NewClient(fixture.Connect(t, c.Nodes[0].Addr))
	admin.SetTimeoutMillis(60_000)
	created, err := admin.CreateTopics(t.Context(), int32(len(c.Nodes)), int16(len(c.Nodes)), nil, topics...)
	if err != nil || created.Error() != nil {
		t.Fatal(err, created.Error())
	}
	gregor := func(name string, args ...string) {
		fixture.Tool(t, "", fixture.Cache("gregor"), append([]string{name, "--bootstrap-server", c.Seeds()}, args...)...).Good(t)
	}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		gregor("kafka-configs", "--alter", "--entity-type", "users", "--entity-name",
			"alice", "--add-config", mechanism+"=[password="+loginSecret+"]")
	}
	gregor("kafka-acls", "--add", "--allow-principal", "User:alice", "--operation",
		"All", "--topic", "alice-", "--resource-pattern-type", "prefixed")
	for _, s := range c.Nodes {
		node := fixture.Connect(t, s.Addr).SeedBrokers()[0]
		await.Until(t, "only alice may use her topics", func() (bool, string) {
			req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topics[1]}}}
			resp, err := req.RequestWith(t.Context(), node)
			return err == nil && resp.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code, fmt.Sprint(resp, err)
		})
	}
}

// cell returns the cell of a mechanism with TLS.
func (c *loginCluster) cell(mechanism string) loginCell {
	return c.cells[slices.IndexFunc(c.cells, func(c loginCell) bool { return c.protocol == "SASL_SSL" && c.mechanism == mechanism })]
}

// TestLoginTable: each client writes and reads by each protocol and mechanism that it has.
func TestLoginTable(t *testing.T) {
	p := startProviders(t)
	var clusters []*loginCluster
	for _, nodes := range fixture.Cases([]int{3}, 1) {
		clusters = append(clusters, startLoginCluster(t, p, nodes))
	}
	for _, client := range loginClients {
		t.Run(client.name, func(t *testing.T) {
			t.Parallel()
			var jvm fixture.JavaTools
			defer jvm.Stop()
			for _, c := range clusters {
				for _, cell := range c.cells {
					if client.lacks == "" || client.lacks != cell.mechanism {
						t.Run(fmt.Sprintf("%d-%s", len(c.Nodes), cell), func(t *testing.T) {
							client.roundTrip(t, &jvm, cell, cell.topic(client.name))
						})
					}
				}
			}
		})
	}
}

// listTopics runs gregor's kafka-topics with other properties.
func (c loginCell) listTopics(t *testing.T, more ...string) fixture.Result {
	t.Helper()
	return fixture.Tool(t, "", fixture.Cache("gregor"), append([]string{"kafka-topics", "--list"}, c.toolArgs(t, more...)...)...)
}

func wantRefused(t *testing.T, e fixture.Result, why string) {
	t.Helper()
	if text := e.Out + e.Errs; e.Status == 0 || !strings.Contains(text, why) || strings.Contains(text, loginSecret) {
		t.Errorf("status %d, want a failure with %q and no secret:\n%s", e.Status, why, text)
	}
}

// TestLoginCredentials: gregor's tools use each source of tickets and tokens, and say why they are
// refused. A broker's new Kerberos keys work without a restart.
func TestLoginCredentials(t *testing.T) {
	p := startProviders(t)
	c := startLoginCluster(t, p, 1)
	kerberos, oauth := c.cell("GSSAPI"), c.cell("OAUTHBEARER")
	isAlice := func(e fixture.Result, want bool) {
		t.Helper()
		if strings.Contains(e.Good(t).Out, "alice-") != want {
			t.Errorf("alice's topics are visible: %v\n%s", !want, e.Out)
		}
	}
	p.Write("token", p.token+"\r\n")
	isAlice(oauth.listTopics(t, "sasl.oauthbearer.token.endpoint.url=file://"+p.File("token")), true)
	const assertion = "sasl.oauthbearer.assertion."
	isAlice(oauth.listTopics(t,
		append(p.oauthClient("signer"), assertion+"private.key.file="+p.File("alice.pem"), assertion+"algorithm=ES256",
			assertion+"claim.iss=signer", assertion+"claim.sub=signer",
			assertion+"claim.aud="+p.issuer, assertion+"claim.jti.include=true")...), false)
	wantRefused(t, oauth.listTopics(t, p.oauthClient("nobody")...), "invalid_client")
	wantRefused(t, oauth.listTopics(t, p.oauthClient("stranger")...), "uthentication failed")
	wantRefused(t, fixture.JavaTool(t, "", "org.apache.kafka.tools.TopicCommand",
		append(oauth.toolArgs(t, p.oauthClient("stranger")...), "--list")...), `{"status":"invalid_token"}`)

	isAlice(kerberos.listTopics(t, "sasl.jaas.config="+krb5Module+" required useTicketCache=true;"), true)
	wantRefused(t, kerberos.listTopics(t, "sasl.kerberos.service.name=mail"), "KDC_ERR_S_PRINCIPAL_UNKNOWN")
	fixture.Kadmin(t, "addprinc", "-randkey", "mail/localhost")
	wantRefused(t, kerberos.listTopics(t, "sasl.kerberos.service.name=mail"), "uthentication failed")
	for _, encryption := range []string{"aes128-cts-hmac-sha1-96", "aes128-cts-hmac-sha256-128", "aes256-cts-hmac-sha384-192"} {
		fixture.Kadmin(t, "ktadd", "-k", p.File("node.keytab"), "-e", encryption, "kafka/localhost")
		fixture.Kadmin(t, "setstr", "kafka/localhost", "session_enctypes", encryption)
		fixture.Kadmin(t, "ktadd", "-k", p.File("alice.keytab"), "-e", encryption, "alice")
		isAlice(kerberos.listTopics(t), true)
		fixture.Tool(t, "", "kinit", "-k", "-t", p.File("alice.keytab"), "alice").Good(t)
		kcatRoundTrip(t, nil, kerberos, kerberos.topic("kcat"))
	}
}

// TestLoginAtKafka: gregor's tools log in at Apache Kafka with a ticket and with a token.
func TestLoginAtKafka(t *testing.T) {
	fixture.LongFormOnly(t)
	p, k := startProviders(t), fixture.NewKafka(t)
	text, err := os.ReadFile(k.File())
	if err != nil {
		t.Fatal(err)
	}
	addr := hostAddr(t)
	settings := strings.NewReplacer("listeners=", "listeners=SASL_PLAINTEXT://"+addr+",",
		"map=", "map=SASL_PLAINTEXT:SASL_PLAINTEXT,").Replace(string(text))
	settings += strings.Join(append(p.brokerSettings("sasl_plaintext"), "sasl.enabled.mechanisms=GSSAPI,OAUTHBEARER"), "\n")
	if err := os.WriteFile(k.File(), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	k.Start(t)
	for _, mechanism := range []string{"GSSAPI", "OAUTHBEARER"} {
		loginCell{p, addr, "SASL_PLAINTEXT", mechanism}.listTopics(t).Good(t)
	}
}
