//go:build interop

// SPDX-License-Identifier: Apache-2.0

package console

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// loadBalancer sends each request to the next of its nodes.
type loadBalancer struct {
	nodes    atomic.Pointer[[]string]
	requests atomic.Int32
}

func (b *loadBalancer) use(nodes ...string) { b.nodes.Store(&nodes) }

func (b *loadBalancer) start(t *testing.T) (address string) {
	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			nodes := *b.nodes.Load()
			r.Out.URL.Scheme, r.Out.URL.Host = "http", nodes[int(b.requests.Add(1))%len(nodes)]
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// startClusterWithLogins returns three nodes and their HTTP addresses. Clients of the nodes' first listener need no login.
func startClusterWithLogins(t *testing.T, settings []string) (c *fixture.Cluster, consoles []string) {
	c = fixture.NewCluster(t, 3)
	quorum := fixture.NewQuorum(t, 3)
	for i, s := range c.Nodes {
		consoles = append(consoles, fixture.FreeAddr(t))
		s.Settings[0] = quorum.Listeners(i+1, s.Addr) + ",SASL_PLAINTEXT://" + fixture.FreeAddr(t)
		s.Settings = append(s.Settings, quorum.Membership(i+1)...)
		s.Settings = append(s.Settings, "gregor.http.listener="+consoles[i],
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
			"inter.broker.listener.name=PLAINTEXT", "sasl.enabled.mechanisms=OAUTHBEARER,SCRAM-SHA-512", "gregor.audit.topic=audit",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS;User:ann",
			"offsets.topic.num.partitions=1")
		s.Launch(settings...)
	}
	process.SetUp(t, c.Await)
	t.Cleanup(func() {
		for _, s := range c.Nodes {
			s.Kill()
		}
	})
	return c, consoles
}

// TestConsoleSessionsAcrossNodes has a load balancer without affinity in front of three nodes that share no secret.
func TestConsoleSessionsAcrossNodes(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	var balancer loadBalancer
	address := balancer.start(t)
	c, consoles := startClusterWithLogins(t, startProvider(t, address))
	balancer.use(consoles...)
	p := openConsole(t, "http://"+address+"/console/")
	cl := fixture.Connect(t, c.Seeds())
	for _, user := range []string{"ann", "anna"} {
		p.check(client.Mechanisms[1].SetPassword(t.Context(), cl, user, "secret-"+user, 4096))
		entry := kadm.NewACLs().Allow("User:" + user).Topics("of-" + user + "-only").Operations(kadm.OpRead)
		_, err := kadm.NewClient(cl).CreateACLs(t.Context(), entry.ResourcePatternType(kadm.ACLPatternLiteral))
		p.check(err)
	}

	p.click("Use single sign-on", "I am ann")
	p.allowChanges()
	p.visit("topics")
	p.click("New topic…")
	p.fill("Name", "orders")
	p.click("Create")
	p.see("orders 1 partition")
	p.visit("access/acls", "of-ann-only", "of-anna-only")
	p.visit("access/users", "anna")
	p.click("ann")
	p.see("1 found", "of-ann-only")
	p.seeNo("of-anna-only")

	p.visit("topics", "orders")
	p.click("ann", "Log out")
	p.see("You have logged out")
	p.audit("login-ended")

	balancer.use(consoles[0])
	p.logIn("ann")
	balancer.use(consoles[1:]...)
	p.do(chromedp.Reload())
	p.visit("audit", "ann Logout session")
	c.Nodes[0].Kill()
	p.do(chromedp.Reload())
	p.see("Your session has ended, because the node that began it has stopped")
	p.logIn("ann")
	p.visit("topics", "orders")
}
