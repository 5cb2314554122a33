// SPDX-License-Identifier: Apache-2.0

package console

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/service"
	"gregor/internal/service/console/source"
)

func TestPeopleSeeWhatTheyMayDescribe(t *testing.T) {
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
	for _, route := range []string{"overview", "find", "topics", "topic/groups", "groups", "group", "group/partitions", "transactions", "brokers", "broker"} {
		if body := ann.call(route, `{"topic":"open","group":"both","broker":1}`); strings.Contains(body, "hidden") || strings.Contains(body, "readers") {
			t.Errorf("%s reveals too much: %s", route, body)
		}
	}
	ann.expect(403, "topic", `{"topic":"missing"}`, "gregor acl why ann describe --topic missing")

	// A standalone console asks the broker as the user.
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	req.UnknownTags.Set(activity.Tag, []byte("{}"))
	for user, sees := range map[string]bool{"ann": true, "bob": false} {
		resp, err := f.broker.User(user).Broker(1).Request(t.Context(), req)
		f.check(err)
		if raw := string(resp.AppendTo(nil)); strings.Contains(raw, "both") != sees || strings.Contains(raw, "hidden") || strings.Contains(raw, "readers") {
			t.Errorf("%s gets the report %q", user, raw)
		}
	}
	f.grant("bob", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "open")
	s, err := source.Once(t.Context(), f.broker.User("bob"))
	f.check(err)
	if len(s.Topics) != 1 || s.Topics[0].Partitions[0].End != 3 || s.Brokers[0].Silent {
		t.Errorf("without a report bob gets %+v", s)
	}
}

func (v *visitor) setSession(s session, edit func(string) string) *visitor {
	data, err := json.Marshal(s)
	v.check(err)
	name := v.console.settings.cookie
	return v.visit().with("Cookie", name+"="+edit(v.console.sign(name, data)))
}

func TestSessionEnds(t *testing.T) {
	t.Parallel()
	f := startSecured(t, brokertest.Override("gregor.console.secret="+canary))
	ann := f.logIn("ann")
	_, stream := ann.open("stream", `{}`)
	f.setPassword("ann", "another")
	if events, _ := io.ReadAll(stream); !strings.Contains(string(events), "The session has ended") {
		t.Errorf("after a new password the stream has %s", events)
	}
	ann.expect(401, "topics", `{}`)

	past, future := time.Now().Add(-time.Second), time.Now().Add(time.Hour)
	valid := session{Principal: "User:admin", Until: future, ChangesUntil: past}
	ann.setSession(valid, strings.Clone).expect(423, "topic/create?apply", `{"topic":"t"}`)
	ann.setSession(valid, func(s string) string { return s + "A" }).expect(401, "topics", `{}`)
	ann.setSession(session{Principal: "User:admin", Until: past}, strings.Clone).expect(401, "topics", `{}`)
	ann.setSession(session{Until: future}, strings.Clone).expect(401, "topics", `{}`)

	for _, user := range []string{"ann", "nobody"} {
		ann.expect(401, "login", `{"user":"`+user+`","password":"wrong"}`, "The user or the password is wrong")
	}
	for range freeFailuresOfUser {
		f.console.failures.attempt("ann", "elsewhere", future)
	}
	ann.expect(429, "login", `{"user":"ann","password":"another"}`)
}

func TestFailedLoginsWaitLonger(t *testing.T) {
	var l loginFailures
	var waits []float64
	for now := time.Now(); len(waits) < 8; {
		if wait := l.attempt("ann", now.String(), now); wait > 0 {
			waits, now = append(waits, wait.Seconds()), now.Add(wait)
		}
	}
	if !slices.Equal(waits, []float64{1, 2, 4, 8, 16, 32, 60, 60}) {
		t.Errorf("a user waits %v", waits)
	}
	now := time.Now()
	for i := range freeFailuresOfHost + 1 {
		if l.attempt("own", "host", now) == 0 {
			l.succeeded("own", "host")
		}
		if wait := l.attempt(fmt.Sprint(i), "host", now); (wait > 0) != (i == freeFailuresOfHost) {
			t.Errorf("attempt %d of an address waits %s", i, wait)
		}
	}
}

func TestViewOnlyClientCannotChange(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("gregor.console.changes=never"))
	c := &call{Console: f.console, person: service.Anonymous("127.0.0.1")}
	defer c.release()
	_, refused := c.admin().CreateTopic(t.Context(), 1, 1, nil, "t")
	if topics, err := c.admin().ListTopics(t.Context()); refused == nil || err != nil || len(topics) > 0 {
		t.Errorf("creation: %v; topics %v, %v", refused, topics, err)
	}
	v, future := f.visit(), time.Now().Add(time.Hour)
	v.expect(403, "session/changes", `{"allow":true}`)
	v.setSession(session{Until: future, ChangesUntil: future}, strings.Clone).expect(423, "topic/create?apply", `{"topic":"t"}`)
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
