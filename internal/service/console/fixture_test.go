// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/service"
	"gregor/internal/service/console/route"
)

// fixture is a console beside a broker, on a port of its own.
type fixture struct {
	t        testing.TB
	broker   *brokertest.Broker
	services *service.Set
	console  *Console
	url      string
	requests *requestLog
	client   *kgo.Client // may do everything
	admin    *kadm.Client
}

// startFixture runs a broker without logins.
func startFixture(t testing.TB, options ...brokertest.Option) *fixture {
	return consoleBeside(t, brokertest.Start(t, append(options, smallInternalTopics...)...))
}

var smallInternalTopics = []brokertest.Option{
	brokertest.Override("offsets.topic.num.partitions=1"),
	brokertest.Override("transaction.state.log.num.partitions=1"),
}

// startSecured runs a broker with logins and access control.
func startSecured(t testing.TB, options ...brokertest.Option) *fixture {
	return startFixture(t, append(options, brokertest.Secure())...)
}

func consoleBeside(t testing.TB, b *brokertest.Broker) *fixture {
	t.Helper()
	f := &fixture{t: t, broker: b, services: service.NewSet(b.Services(), nil), requests: &requestLog{}}
	t.Cleanup(func() { f.check(f.services.Stop(context.Background())) })
	env := f.services.Env("console")
	env.Cluster = loggingCluster{env.Cluster, env.Self().Principal, f.requests}
	f.serve(env)
	f.client = f.newClient()
	f.admin = kadm.NewClient(f.client)
	return f
}

// serve starts the console on a port of its own.
func (f *fixture) serve(env *service.Env) {
	c, err := New(env, Options{})
	f.check(err)
	server := httptest.NewServer(http.StripPrefix(route.BasePath, c))
	f.t.Cleanup(func() {
		c.Close()
		server.Close()
	})
	f.console = c
	f.url = server.URL + route.BasePath
}

// visitStandalone opens a standalone console that connects like the client.
func (f *fixture) visitStandalone(cl *kgo.Client, settings map[string]string) *visitor {
	env, err := service.Standalone("console", settings, map[string]string{"bootstrap.servers": f.broker.Addr()}, nil)
	f.check(err)
	env.Cluster = loggingCluster{clusterOfClient{env.Cluster, cl}, env.Self().Principal, f.requests}
	standalone := *f
	standalone.serve(env)
	return standalone.visit()
}

// loggingCluster notes the requests that the console sends in the name of its callers.
type loggingCluster struct {
	service.Cluster
	self string
	log  *requestLog
}

func (c loggingCluster) ClientOptions(who service.Identity) ([]kgo.Opt, error) {
	options, err := c.Cluster.ClientOptions(who)
	if who.Principal != c.self {
		options = append(slices.Clip(options), kgo.WithHooks(c.log))
	}
	return options, err
}

type requestLog struct {
	mu   sync.Mutex
	sent map[kmsg.Key]int
}

// OnBrokerRead is called before the response is returned, so a request is noted by the time that its route responds.
func (l *requestLog) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sent == nil {
		l.sent = map[kmsg.Key]int{}
	}
	l.sent[kmsg.Key(key)]++
}

// take returns the number of requests of each kind since the last call.
func (l *requestLog) take() map[kmsg.Key]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	sent := l.sent
	l.sent = nil
	return sent
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// newClient returns one that may do everything.
func (f *fixture) newClient(more ...kgo.Opt) *kgo.Client {
	options, err := f.console.env.ClientOptions(f.console.env.Self())
	f.check(err)
	quickly := kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond })
	own := []kgo.Opt{quickly, kgo.RequestRetries(1000), kgo.RecordPartitioner(kgo.ManualPartitioner())}
	cl, err := kgo.NewClient(slices.Concat(options, own, more)...)
	f.check(err)
	f.t.Cleanup(cl.Close)
	return cl
}

// write produces records with a client of the test's choice.
func (f *fixture) write(cl *kgo.Client, records ...*kgo.Record) {
	f.t.Helper()
	f.check(cl.ProduceSync(f.t.Context(), records...).FirstErr())
}

// produce writes values to partition 0.
func (f *fixture) produce(topic string, values ...string) {
	f.t.Helper()
	for _, v := range values {
		f.check(f.client.ProduceSync(f.t.Context(), &kgo.Record{Topic: topic, Value: []byte(v)}).FirstErr())
	}
}

// commit sets the offset of a group in partition 0.
func (f *fixture) commit(group, topic string, offset int64) {
	f.t.Helper()
	f.check(admin.SetOffsets(f.t.Context(), f.client, group, false, map[client.TopicPartition]int64{{Topic: topic}: offset}))
}

// refresh makes the console see what the test has done.
func (f *fixture) refresh() {
	f.t.Helper()
	f.check(f.console.Refresh(f.t.Context()))
}

func (f *fixture) grant(user string, op kmsg.ACLOperation, t kmsg.ACLResourceType, name string) {
	f.t.Helper()
	f.check(client.CreateACLs(f.t.Context(), f.client, []client.ACL{{
		ACLResource: client.ACLResource{Type: t, Name: name, Pattern: kmsg.ACLResourcePatternTypeLiteral},
		Principal:   "User:" + user, Host: "*", Operation: op, Permission: kmsg.ACLPermissionTypeAllow,
	}}))
}

func (f *fixture) setPassword(user, password string) {
	f.t.Helper()
	f.check(client.Mechanisms[1].SetPassword(f.t.Context(), f.client, user, password, client.MinScramIterations))
}

// visitor is a browser with its cookies.
type visitor struct {
	*fixture
	http   *http.Client
	header map[string]string
}

func (f *fixture) visit() *visitor {
	jar, err := cookiejar.New(nil)
	f.check(err)
	return &visitor{fixture: f, http: &http.Client{Jar: jar, Timeout: time.Minute}}
}

// logIn creates a user without rights and logs in. "admin" may do everything; afterwards the methods Topic and
// User of the broker no longer work, because the password has changed.
func (f *fixture) logIn(user string) *visitor {
	f.t.Helper()
	f.setPassword(user, "secret-"+user)
	v := f.visit()
	v.call("login", fmt.Sprintf(`{"user":%q,"password":"secret-%[1]s"}`, user))
	return v
}

// withChanges returns a second browser of the same identity, which may make changes.
func (v *visitor) withChanges() *visitor {
	other := v.visit()
	address, err := url.Parse(v.url)
	v.check(err)
	other.http.Jar.SetCookies(address, v.http.Jar.Cookies(address))
	other.call("session/changes", `{"allow":true}`)
	return other
}

func (v *visitor) with(header, value string) *visitor {
	return &visitor{v.fixture, v.http, map[string]string{header: value}}
}

// open returns the status and the body, which is closed when the test ends.
// Like the page, it requests the plan before a click, unless the input has a ticket.
func (v *visitor) open(route, input string) (int, io.ReadCloser) {
	v.t.Helper()
	name, _, isClick := strings.Cut(route, "?apply")
	isClick = isClick && v.isChange(name)
	if isClick && !strings.Contains(input, `"ticket":`) {
		v.refresh()
		var p struct{ Ticket string }
		_, body := v.post(name, input)
		_ = json.Unmarshal([]byte(body), &p) // The click gets the same failure.
		input = withTicket(input, p.Ticket)
	}

	req, err := http.NewRequestWithContext(v.t.Context(), http.MethodPost, v.url+"/api/"+route, strings.NewReader(input))
	v.check(err)
	req.Header.Set("Content-Type", "application/json")
	for name, value := range v.header {
		req.Header.Set(name, value)
	}
	req.Host = v.header["Host"]
	resp, err := v.http.Do(req)
	v.check(err)
	v.t.Cleanup(func() { _ = resp.Body.Close() })
	if !isClick {
		return resp.StatusCode, resp.Body
	}

	// As on the page, a status in the body of a click counts.
	body, err := io.ReadAll(resp.Body)
	v.check(err)
	result := struct{ Status int }{resp.StatusCode}
	v.check(json.Unmarshal(body, &result))
	return result.Status, io.NopCloser(bytes.NewReader(body))
}

// isChange is also true for a route that a test has added.
func (f *fixture) isChange(name string) bool {
	isOther := func(r route.Route) bool { return r.Name == name && r.Kind != route.KindChange }
	return !slices.ContainsFunc(f.console.areas, func(a route.Area) bool { return slices.ContainsFunc(a.Routes, isOther) })
}

func withTicket(input, ticket string) string {
	if input == "{}" {
		return fmt.Sprintf(`{"ticket":%q}`, ticket)
	}
	return fmt.Sprintf(`{"ticket":%q,%s`, ticket, strings.TrimPrefix(input, "{"))
}

func (v *visitor) post(route, input string) (status int, body string) {
	v.t.Helper()
	status, r := v.open(route, input)
	content, err := io.ReadAll(r)
	v.check(err)
	return status, string(content)
}

func lacksAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

// expect requires a status and parts of the body, and returns the body.
func (v *visitor) expect(want int, route, input string, parts ...string) string {
	v.t.Helper()
	status, body := v.post(route, input)
	if status != want || lacksAny(body, parts) {
		v.t.Fatalf("%s %.200s: got %d %.3000s\nwant %d with %q", route, input, status, body, want, parts)
	}
	return body
}

func (v *visitor) call(route, input string, parts ...string) string {
	v.t.Helper()
	return v.expect(http.StatusOK, route, input, parts...)
}

// await repeats a call until the body has the parts.
func (v *visitor) await(route, input string, parts ...string) string {
	v.t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		v.refresh()
		if _, body := v.post(route, input); !lacksAny(body, parts) {
			return body
		}
	}
	return v.call(route, input, parts...)
}
