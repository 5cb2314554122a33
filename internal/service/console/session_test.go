// SPDX-License-Identifier: Apache-2.0

package console

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client/observe"
	"gregor/internal/protocol/extension"
	"gregor/internal/security/acl"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/service"
	"gregor/internal/service/console/route"
)

func TestIdentitiesSeeWhatTheyMayDescribe(t *testing.T) {
	t.Parallel()
	f := startSecured(t)
	for _, topic := range []string{"open", "hidden"} {
		f.broker.Topic(topic, 1)
		f.produce(topic, "a", "b")
		f.commit("both", topic, 0)
		f.commit(topic+"-readers", topic, 0)
	}
	f.beginTransaction("hidden-writer", "open")
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "open")
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "both")
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, acl.ClusterName)
	ann := f.logIn("ann")
	ann.await("group", `{"group":"both"}`, `"lag":"3"`)
	ann.call("topics", `{}`, `"groups":1`, `"retention":-1`)
	for _, name := range []string{
		"overview", "find", "topics", "topic/groups", "groups", "group", "group/partitions", "transactions", "brokers", "broker",
	} {
		body := ann.call(name, `{"topic":"open","group":"both","broker":1}`)
		if strings.Contains(body, "hidden") || strings.Contains(body, "readers") {
			t.Errorf("%s reveals too much: %s", name, body)
		}
	}
	ann.expect(403, "topic", `{"topic":"missing"}`, "gregor acl why ann describe --topic missing")

	// A standalone console asks the broker as the user.
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	req.UnknownTags.Set(extension.TagActivity, []byte("{}"))
	for user, sees := range map[string]bool{"ann": true, "bob": false} {
		resp, err := f.broker.User(user).Broker(1).Request(t.Context(), req)
		f.check(err)
		raw := string(resp.AppendTo(nil))
		if strings.Contains(raw, "both") != sees || strings.Contains(raw, "hidden") || strings.Contains(raw, "readers") {
			t.Errorf("%s gets the report %q", user, raw)
		}
	}
	f.grant("bob", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "open")
	s, err := observe.Once(t.Context(), f.broker.User("bob"))
	f.check(err)
	if len(s.Topics) != 1 || s.Topics[0].Partitions[0].End != 3 || s.Brokers[0].Silent {
		t.Errorf("without a report bob gets %+v", s)
	}
}

// Route's own tests have the ways in which a session ends. Here the broker's password really changes.
func TestNewPasswordEndsTheSession(t *testing.T) {
	t.Parallel()
	f := startSecured(t)
	ann := f.logIn("ann")
	ann.call("topics", `{}`)
	f.setPassword("ann", "another")
	ann.expect(http.StatusUnauthorized, "topics", `{}`, "The session has ended")
	for _, user := range []string{"ann", "nobody"} {
		ann.expect(http.StatusUnauthorized, "login", `{"user":"`+user+`","password":"wrong"}`, "The user or the password is wrong")
	}
	ann.call("login", `{"user":"ann","password":"another"}`)
}

func TestPlanCannotChange(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	create := func(c *route.Call) error {
		_, err := c.Admin().CreateTopic(c.Ctx, 1, 1, nil, "t")
		return err
	}
	careless := route.Area{Routes: append(route.Session(),
		route.Read("read", "", func(c *route.Call, _ route.None) (bool, error) { return true, create(c) }),
		route.Change("plan", "", func(c *route.Call, _ route.None) (*route.Plan, error) {
			return &route.Plan{Summary: fmt.Sprint("refused: ", create(c) != nil), Apply: func() error { return create(c) }}, nil
		}))}
	s, err := route.NewServer(f.console.env, f.console.settings.server, []route.Area{careless})
	f.check(err)
	defer s.Close()
	server := httptest.NewServer(s)
	defer server.Close()
	f.url = server.URL
	v := f.visit().withChanges()
	v.expect(http.StatusBadGateway, "read", `{}`)
	// Apply would fail if one of the earlier attempts had created the topic.
	v.call("plan?apply", `{}`, "refused: true")
}

func TestChangesNever(t *testing.T) {
	t.Parallel()
	v := startFixture(t, brokertest.Override("gregor.console.changes=never")).visit()
	v.expect(http.StatusForbidden, "session/changes", `{"allow":true}`, "changes=never")
}

func TestLoginByCertificate(t *testing.T) {
	t.Parallel()
	authority := certstest.New(t, "authority")
	trust, keys := authority.Files(t, t.TempDir(), "console")
	f := startSecured(t)
	env := f.services.Env("console")
	env.Settings = service.Settings{}
	for name, value := range map[string]string{
		"listeners": "https://localhost:0", "ssl.client.auth": "requested",
		"ssl.keystore.type": "PEM", "ssl.keystore.location": keys, "ssl.truststore.type": "PEM", "ssl.truststore.location": trust,
	} {
		env.Settings[settingPrefix+name] = value
	}
	running, err := Options{}.Start(t.Context(), env)
	f.check(err)
	defer func() { f.check(running.Stop(t.Context())) }()
	cert, key := authority.Issue(t, "ann")
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	f.check(err)
	v, roots := f.visit(), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(authority.PEM))
	v.url, v.http.Transport = strings.TrimSuffix(running.URLs[0], "/"), &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	v.expect(400, "login", `{}`)
	v.http.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}}
	v.call("login", `{}`)
	v.call("session", `{}`, `"user":"User:CN=ann"`)
}
