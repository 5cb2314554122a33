// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/broker/brokertest"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/node"
	"gregor/internal/config"
	"gregor/internal/security/acl"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/security/sasl/oauth/oauthtest"
	"gregor/internal/service"
	"gregor/internal/service/gateway"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

const record = `{"records":[{"value":"aGk="}]}`

func (c caller) allow(principal, operation, kind, name string) {
	c.t.Helper()
	c.want("POST "+cluster+"/acls", fmt.Sprintf(`{"resource_type":%q,"resource_name":%q,"pattern_type":"LITERAL","principal":%q,"host":"*","operation":%q,"permission":"ALLOW"}`,
		kind, name, principal, operation), 201)
}

func TestSecureServer(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, append(options("gregor.events.topics=view:t"), brokertest.Secure())...)
	b.Topic("t", 1)
	users := kadm.NewClient(b.User("admin"))
	setPassword := func(user, password string) {
		credential := kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}
		_, err := users.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{credential})
		assert.NoError(t, err)
	}
	setPassword("ann", "first")
	setPassword("bob", "b")
	_, err := users.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:bob").Clusters().Operations(kadm.OpAlter))
	assert.NoError(t, err)
	c, collector := startProxy(t, b), startCollector(t, b)
	ann, bob := c.as("ann", "first"), c.as("bob", "b")
	c.want("GET /topics", "", 401, "40101")
	c.as("nobody", "first").want("GET /topics", "", 401, c.as("ann", "wrong").want("GET /topics", "", 401))
	c.with("Gregor-Forwarded-Person: 1.e30.AAAA").want("GET /topics", "", 401)
	ann.want("GET /topics", "", 200, "[]")
	ann.want("POST /topics/t", record, 403, "40301")
	ann.want("DELETE "+cluster+"/topics/t", "", 403)
	collector.want(view, "{}", 503)

	bob.allow("User:ann", "WRITE", "TOPIC", "t")
	bob.allow("User:gregor-events", "WRITE", "TOPIC", "t")
	ann.await("POST /topics/t", record, `"offset":0`)
	collector.await("GET /events/view.gif", "", "GIF")
	ann.want("GET "+cluster+"/topics/t/records?from=earliest", "", 200, "event: failure", "40301")
	ann.want("POST /consumers/g", `{"name":"i"}`, 200)
	ann.want("POST "+instance+"/subscription", `{"topics":["t"]}`, 204)
	ann.want(poll, "", 403)
	bob.want("DELETE "+instance, "", 404)

	const remove = "DELETE " + cluster + "/acls?resource_type=ANY&pattern_type=ANY&operation=ANY&permission=ANY"
	bob.want(remove+"&principle=User:ann", "", 400)
	bob.want(remove+"&principal=User:ann", "", 200, `"operation":"WRITE"`)
	ann.want("POST /topics/t", record, 403)
	setPassword("ann", "second")
	ann.want("GET /topics", "", 401)
}

const plainLogin = `org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="r"`

func saslSettings(issuer *oauthtest.Issuer) []string {
	return append(issuer.Settings(), "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", "sasl.mechanism.inter.broker.protocol=PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config="+plainLogin+` user_root="r" user_ann="a";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:root;User:ANONYMOUS")
}

// startNodes starts three nodes. brokertest has no clusters with logins.
func startNodes(t *testing.T, settings []string) (nodes []*node.Node) {
	var addrs [6]string
	for i := range addrs {
		var err error
		addrs[i], err = freeport.Addr()
		assert.NoError(t, err)
	}
	started := make(chan error, 3)
	for i := range 3 {
		s, err := config.Load(config.Options{Overrides: append([]string{
			fmt.Sprint("node.id=", i+1), "listeners=PLAINTEXT://" + addrs[3+i] + ",CONTROLLER://" + addrs[i],
			"controller.listener.names=CONTROLLER",
			fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", addrs[0], addrs[1], addrs[2]), "log.dirs=/data", "gregor.http.listener=none",
			"offsets.topic.num.partitions=1",
		}, settings...)})
		assert.NoError(t, err)
		n := node.New(node.Config{Settings: s, FS: vfs.NewMem()})
		nodes = append(nodes, n)
		go func() { started <- n.Start(t.Context()) }()
	}
	for range nodes {
		assert.NoError(t, <-started)
	}
	for _, n := range nodes {
		t.Cleanup(n.Kill)
	}
	return nodes
}

// Each broker applies the ACLs of a user who has only shown a certificate to one gateway.
func TestThreeNodes(t *testing.T) {
	t.Parallel()
	authority, issuer := certstest.New(t, "ca"), oauthtest.New(t)
	trust, keys := authority.Files(t, t.TempDir(), "root")
	nodes := startNodes(t, append(saslSettings(issuer), "gateway.listeners=https://127.0.0.1:0", "gateway.ssl.client.auth=requested",
		"gateway.ssl.keystore.location="+keys, "gateway.ssl.truststore.location="+trust, "gateway.ssl.principal.mapping.rules=RULE:^.*CN=([a-z]+).*$/$1/"))
	pem, err := os.ReadFile(trust)
	assert.NoError(t, err)
	cert, key := authority.Issue(t, "ann")
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	assert.NoError(t, err)
	var ann []caller
	for _, b := range nodes {
		c, config := startProxy(t, b), &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
		config.RootCAs.AppendCertsFromPEM(pem)
		c.client.Transport = &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}
		ann = append(ann, c)
	}
	root := ann[0].with("Authorization: Bearer " + issuer.Token(map[string]any{"sub": "root"}))
	ann[0].with("Authorization: Bearer "+issuer.Token(map[string]any{"exp": 1})).want("GET /topics", "", 401)
	root.want("POST "+cluster+"/topics", `{"topic_name":"t","partitions_count":3}`, 201)
	root.allow("User:ann", "READ", "GROUP", "g")
	root.allow("User:ann", "READ", "TOPIC", "t")
	for _, b := range nodes {
		env := beside(t, b, "test")
		await.True(t, "each node has the ACL", func() bool {
			allowed, _ := env.May(t.Context(), service.Identity{Principal: "User:ann"}, acl.Topic, acl.Read, "t")
			return allowed
		})
	}
	for i := range 3 {
		ann[0].want(fmt.Sprintf("GET %s/brokers/%d/configs", cluster, i+1), "", 403)
		root.want(fmt.Sprintf("POST /topics/t/partitions/%d", i), record, 200)
	}
	ann[0].want("POST /consumers/g", `{"name":"i","auto.offset.reset":"earliest"}`, 200)
	ann[1].want("POST /consumers/g", `{"name":"i"}`, 409)
	ann[1].want("POST "+instance+"/subscription", `{"topics":["t"]}`, 204)
	for _, c := range slices.Backward(ann) {
		c.want(poll+"&max_bytes=1", "", 200, "aGk=")
	}
	ann[2].as("root", "r").want(poll, "", 404)
	ann[2].want("DELETE "+instance, "", 204)
	ann[1].want(poll, "", 404)

	token := nodes[0].Services().Sign("one", []byte("data"))
	for purpose, token := range map[string]string{"another": token, "one": strings.Replace(token, ".Z", ".Y", 1)} {
		if _, err := nodes[1].Services().Verify(t.Context(), purpose, token); err == nil {
			t.Errorf("%s is valid for %s", token, purpose)
		}
	}
}

func TestApartPassesCredentialsOn(t *testing.T) {
	t.Parallel()
	issuer := oauthtest.New(t)
	b := brokertest.Start(t, options(saslSettings(issuer)...)...)
	inside := startProxy(t, b)
	settings := map[string]string{"listeners": "127.0.0.1:0", "gregor.gateway.peers": inside.url}
	env, err := service.Standalone("gateway", settings, map[string]string{
		"bootstrap.servers": b.Addr(), "security.protocol": "SASL_PLAINTEXT",
		"sasl.mechanism": "PLAIN", "sasl.jaas.config": plainLogin + ";",
	}, nil)
	assert.NoError(t, err)
	c := start(t, env, gateway.Start)
	c.want("GET /topics", "", 401)
	c.as("ann", "wrong").want("GET /topics", "", 401)
	c.with("Authorization: Bearer "+issuer.Token(nil)+"A").want("GET /topics", "", 401)
	c.as("ann", "a").want("POST /topics/t", record, 403)
	root := c.with("Authorization: Bearer " + issuer.Token(map[string]any{"sub": "root"}))
	root.allow("User:ann", "WRITE", "TOPIC", "t")
	root.want("GET /metrics", "", 200, `gregor_http_request_duration_seconds_count{code="401",service="gateway"}`)
	inside.as("ann", "a").want("POST /consumers/g", `{"name":"i"}`, 200)
	c.as("ann", "a").want("DELETE "+instance, "", 204)

	for _, with := range []service.Credentials{{User: "ann", Password: "a"}, {User: "ann", TLS: &tls.ConnectionState{}}} {
		p, err := env.Login(t.Context(), with)
		assert.NoError(t, err)
		writes, err1 := env.May(t.Context(), p, acl.Topic, acl.Write, "t")
		reads, err2 := env.May(t.Context(), p, acl.Group, acl.Read, "g")
		alters, err3 := env.May(t.Context(), p, acl.Cluster, acl.Alter, acl.ClusterName)
		if err := errors.Join(err1, err2, err3); !writes || reads || alters || err != nil {
			t.Errorf("writes %v, reads %v, alters %v: %v", writes, reads, alters, err)
		}
	}
}
