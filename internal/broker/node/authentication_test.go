// SPDX-License-Identifier: Apache-2.0

// Goal: only those who log in are served, and bad logins are answered as Kafka answers them, delayed,
// counted and logged without secrets. Method: a real node, driven by franz-go and by raw requests.
package node

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	saslclient "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/security/sasl"
	"gregor/internal/testing/await"
)

// syncBuffer is a log that is read while it is written.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

const (
	alicesPassword = "tweety=1,\x7f"
	jaasUsers      = `listener.name.clients.plain.sasl.jaas.config=` + jaas.PlainModule +
		` required user_alice="` + alicesPassword + `" "user_a=b,c"="x" "user_*"="star" "user_line\nbreak"="x";`
)

// startLogins starts a node whose listener CLIENTS needs a login, and returns its address and log.
func startLogins(t *testing.T, more ...string) (*Node, string, *syncBuffer) {
	t.Helper()
	s, err := config.Load(config.Options{SingleNode: true, Overrides: append([]string{
		"listeners=PLAINTEXT://127.0.0.1:0,CLIENTS://127.0.0.1:0", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:SASL_PLAINTEXT",
		"inter.broker.listener.name=PLAINTEXT", "log.dirs=/data", "gregor.http.listener=none", "gregor.log.level=debug",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", "connection.failed.authentication.delay.ms=20", jaasUsers,
	}, more...)})
	if err != nil {
		t.Fatal(err)
	}
	log := &syncBuffer{}
	n := New(Config{
		Settings: s, FS: vfs.NewMem(),
		Log: slog.NewTextHandler(io.MultiWriter(log, t.Output()), &slog.HandlerOptions{Level: slog.LevelDebug}),
	})
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := n.Start(ctx); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(t, n) })
	return n, n.Addr("CLIENTS"), log
}

// setScram gives a user a password for both mechanisms.
func setScram(t *testing.T, n *Node, user, password string) {
	t.Helper()
	var records []meta.Record
	for mechanism, code := range map[string]int8{sasl.ScramSHA256: 1, sasl.ScramSHA512: 2} {
		c, err := sasl.Derive(mechanism, password, []byte("salt of "+user+password), sasl.MinIterations)
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, meta.ScramRecord{ScramUser: meta.ScramUser{Name: user, Mechanism: code},
			Scram: meta.Scram{Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: int32(c.Iterations)}})
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	version, err := n.control.controller.Submit(ctx, "set a password", func(*meta.Image) ([]meta.Record, error) { return records, nil })
	if err != nil {
		t.Fatal(err)
	}
	if err := n.quorum.raft.Await(ctx, version); err != nil {
		t.Fatal(err)
	}
}

// logIn pings a broker as a user.
func logIn(t *testing.T, addr string, m saslclient.Mechanism, opts ...kgo.Opt) error {
	t.Helper()
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(addr), kgo.SASL(m), kgo.RequestRetries(0))...)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return c.Ping(ctx)
}

func TestClientsLogIn(t *testing.T) {
	t.Parallel()
	n, addr, log := startLogins(t)
	for user, password := range map[string]string{"bob": "tweety-2", "a=b,c": "tweety-3", "*": "tweety-4", "new\nline": "tweety-5"} {
		setScram(t, n, user, password)
		if err := logIn(t, addr, scram.Auth{User: user, Pass: password}.AsSha256Mechanism()); err != nil {
			t.Errorf("%q: %v", user, err)
		}
		if err := logIn(t, addr, scram.Auth{User: user, Pass: password}.AsSha512Mechanism()); err != nil {
			t.Errorf("%q: %v", user, err)
		}
		if err := logIn(t, addr,
			scram.Auth{User: user, Pass: password + "x"}.AsSha512Mechanism()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%q with a wrong password: %v", user, err)
		}
	}
	for user, password := range map[string]string{"alice": alicesPassword, "a=b,c": "x", "*": "star", "line\nbreak": "x"} {
		if err := logIn(t, addr, plain.Auth{User: user, Pass: password}.AsMechanism()); err != nil {
			t.Errorf("%q: %v", user, err)
		}
	}
	began := time.Now()
	for user, password := range map[string]string{
		"alice": "tweety", "bob": "tweety-2", "forged\ntime=0 level=INFO msg=\"logged in\"": "tweety", "ALICE": alicesPassword,
	} {
		if err := logIn(t, addr, plain.Auth{User: user, Pass: password}.AsMechanism()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%q with a wrong password: %v", user, err)
		}
	}
	if took := time.Since(began); took < 80*time.Millisecond {
		t.Errorf("four refusals took %v", took)
	}
	if ok, failed := sumOf(t, n, "successful_authentication_total"), sumOf(t, n, "failed_authentication_total"); ok != 12 || failed != 8 {
		t.Errorf("%v logins and %v failures were counted", ok, failed)
	}
	text := log.String()
	if strings.Contains(text, "tweety") {
		t.Error("a password is in the log")
	}
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, "time=2") {
			t.Errorf("a line of the log was forged: %s", line)
		}
	}
	for _, want := range []string{`reason="wrong password for user \"alice\""`, `reason="there is no user \"forged\\ntime=0 `, "remote=127.0.0.1:"} {
		if !strings.Contains(text, want) {
			t.Errorf("the log does not have %s", want)
		}
	}
}

// A producer that knows only its old password goes on, so its connection was not disturbed.
func TestPasswordChangesUnderLoad(t *testing.T) {
	t.Parallel()
	n, addr, _ := startLogins(t)
	as := func(password string) saslclient.Mechanism {
		return scram.Auth{User: "bob", Pass: password}.AsSha256Mechanism()
	}
	change := func(password string) {
		setScram(t, n, "bob", password)
		await.True(t, "the new password works", func() bool { return logIn(t, addr, as(password)) == nil })
	}
	change("old")
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.SASL(as("old")), kgo.DefaultProduceTopic("t"), kgo.AllowAutoTopicCreation(),
		kgo.MetadataMinAge(20*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var written atomic.Int32
	var producer sync.WaitGroup
	defer producer.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	producer.Go(func() {
		for ctx.Err() == nil && c.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr() == nil {
			written.Add(1)
		}
	})
	await.True(t, "the producer writes", func() bool { return written.Load() > 5 })
	change("new")
	if err := logIn(t, addr, as("old")); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a new connection with the old password: %v", err)
	}
	before := written.Load()
	await.True(t, "the producer goes on", func() bool { return written.Load() > before+20 })
}

// rawClient sends requests one by one, also wrong ones.
type rawClient struct {
	t  *testing.T
	nc net.Conn
}

func dialRaw(t *testing.T, addr string) *rawClient {
	t.Helper()
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	_ = nc.SetDeadline(time.Now().Add(10 * time.Second))
	return &rawClient{t, nc}
}

func (c *rawClient) send(req kmsg.Request) {
	c.t.Helper()
	if _, err := c.nc.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 7)); err != nil {
		c.t.Fatal(err)
	}
}

func (c *rawClient) frame() ([]byte, error) {
	size := make([]byte, 4)
	if _, err := io.ReadFull(c.nc, size); err != nil {
		return nil, err
	}
	b := make([]byte, binary.BigEndian.Uint32(size))
	_, err := io.ReadFull(c.nc, b)
	return b, err
}

// ask returns the response, or nil if the connection ends without one.
func (c *rawClient) ask(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	c.send(req)
	b, err := c.frame()
	if err != nil {
		if errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), "timeout") {
			c.t.Fatalf("no answer to %s, and no end", kmsg.NameForKey(req.Key()))
		}
		return nil
	}
	b = b[4:]
	resp := req.ResponseKind()
	if resp.IsFlexible() && req.Key() != 18 {
		b = b[1:]
	}
	if err := resp.ReadFrom(b); err != nil {
		c.t.Fatal(err)
	}
	return resp
}

func (c *rawClient) handshake(version int16, mechanism string) int16 {
	c.t.Helper()
	req := &kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}
	if resp, ok := c.ask(req).(*kmsg.SASLHandshakeResponse); ok {
		return resp.ErrorCode
	}
	return closedCode
}

const closedCode = -100

func (c *rawClient) authenticate(token string) (code int16, text string, session int64) {
	c.t.Helper()
	resp, ok := c.ask(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(token)}).(*kmsg.SASLAuthenticateResponse)
	if !ok {
		return closedCode, "", 0
	}
	if resp.ErrorMessage != nil {
		text = *resp.ErrorMessage
	}
	return resp.ErrorCode, text, resp.SessionLifetimeMillis
}

func (c *rawClient) ended() bool {
	_, err := c.nc.Read(make([]byte, 1))
	return err != nil && !strings.Contains(err.Error(), "timeout")
}

func (c *rawClient) served() bool {
	req := &kmsg.MetadataRequest{Version: 1}
	_, ok := c.ask(req).(*kmsg.MetadataResponse)
	return ok
}

const alice = "\x00alice\x00" + alicesPassword

func TestLoginStates(t *testing.T) {
	t.Parallel()
	_, addr, _ := startLogins(t)
	for name, try := range map[string]func(c *rawClient) bool{
		"a login": func(c *rawClient) bool {
			if c.handshake(1, "PLAIN") != 0 {
				return false
			}
			code, text, session := c.authenticate(alice)
			return code == 0 && text == "" && session == 0 && c.served()
		},
		"versions first": func(c *rawClient) bool {
			v, ok := c.ask(&kmsg.ApiVersionsRequest{
				Version: 3, ClientSoftwareName: "x", ClientSoftwareVersion: "1",
			}).(*kmsg.ApiVersionsResponse)
			code := c.handshake(1, "PLAIN")
			x, _, _ := c.authenticate(alice)
			return ok && len(v.ApiKeys) > 30 && code == 0 && x == 0 && c.served()
		},
		"metadata before the login":  func(c *rawClient) bool { return !c.served() },
		"metadata between the steps": func(c *rawClient) bool { return c.handshake(1, "PLAIN") == 0 && !c.served() },
		"a token before the handshake": func(c *rawClient) bool {
			code, _, _ := c.authenticate(alice)
			return code == closedCode
		},
		"unknown mechanism": func(c *rawClient) bool {
			resp, ok := c.ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "GSSAPI"}).(*kmsg.SASLHandshakeResponse)
			return ok && resp.ErrorCode == 33 && len(resp.SupportedMechanisms) == 3 && c.ended()
		},
		"two handshakes": func(c *rawClient) bool {
			first, second := c.handshake(1, "PLAIN"), c.handshake(1, "PLAIN")
			return first == 0 && second == 34 && c.ended()
		},
		"another mechanism's message": func(c *rawClient) bool {
			c.handshake(1, "SCRAM-SHA-256")
			code, text, _ := c.authenticate(alice)
			return code == 58 && text == "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256" && c.ended()
		},
		"wrong password": func(c *rawClient) bool {
			c.handshake(1, "PLAIN")
			code, text, _ := c.authenticate("\x00alice\x00x")
			return code == 58 && text == "Authentication failed: Invalid username or password" && c.ended()
		},
		"an empty token": func(c *rawClient) bool {
			c.handshake(1, "PLAIN")
			code, text, _ := c.authenticate("")
			return code == 58 && text == "Invalid SASL/PLAIN response: expected 3 tokens, got 1" && c.ended()
		},
		"again without a session": func(c *rawClient) bool {
			c.handshake(1, "PLAIN")
			c.authenticate(alice)
			code, text, _ := c.authenticate(alice)
			return code == 34 && text == "SaslAuthenticate request received after successful authentication" && c.handshake(1, "PLAIN") == 34 && c.served()
		},
		"too large": func(c *rawClient) bool {
			c.handshake(1, "PLAIN")
			_, _ = c.nc.Write(binary.BigEndian.AppendUint32(nil, 600<<10))
			return c.ended()
		},
		"raw tokens": func(c *rawClient) bool {
			if c.handshake(0, "PLAIN") != 0 {
				return false
			}
			_, _ = c.nc.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(alice))), alice...))
			b, err := c.frame()
			return err == nil && len(b) == 0 && c.served()
		},
		"a wrong raw token": func(c *rawClient) bool {
			c.handshake(0, "PLAIN")
			_, _ = c.nc.Write([]byte("\x00\x00\x00\x04\x00a\x00b"))
			return c.ended()
		},
		"no Kafka client": func(c *rawClient) bool {
			_, _ = c.nc.Write([]byte("GET / HTTP/1.1\r\n\r\n"))
			return c.ended()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !try(dialRaw(t, addr)) {
				t.Fail()
			}
		})
	}
}

// Without SASL, the requests are answered as in Kafka.
func TestLoginWithoutSASL(t *testing.T) {
	t.Parallel()
	n, _, _ := startLogins(t)
	c := dialRaw(t, n.Addr("PLAINTEXT"))
	code, text, _ := c.authenticate(alice)
	if hello := c.handshake(1, "PLAIN"); code != 34 || hello != 34 || text == "" || !c.served() {
		t.Errorf("%d %q, %d", code, text, hello)
	}
}

func TestSessionsEnd(t *testing.T) {
	t.Parallel()
	const long, short = 3_600_000, 100 // ms
	n, addr, log := startLogins(t, fmt.Sprint("connections.max.reauth.ms=", long))
	_, soon, _ := startLogins(t, fmt.Sprint("connections.max.reauth.ms=", short))
	setScram(t, n, "alice", "other")
	login := func(addr string, want int64) *rawClient {
		c := dialRaw(t, addr)
		c.handshake(1, "PLAIN")
		if code, text, session := c.authenticate(alice); code != 0 || session != want {
			t.Fatalf("%d %s %d", code, text, session)
		}
		return c
	}
	enter := func() *rawClient { return login(addr, long) }
	began := time.Now()
	again := enter()
	if !again.served() || again.handshake(1, "PLAIN") != 0 {
		t.Fatal("the client cannot re-authenticate")
	}
	if code, text, session := again.authenticate(alice); code != 0 || session != long || !again.served() {
		t.Fatalf("%d %s %d", code, text, session)
	}
	if code := again.handshake(1, "PLAIN"); code != 34 && time.Since(began) < time.Second {
		t.Errorf("a third login within a second: %d", code)
	}
	other := enter()
	other.handshake(1, "SCRAM-SHA-256")
	if code, text, _ := other.authenticate("n,,n=alice,r=x"); code != 58 ||
		!strings.Contains(text, "is not supported for re-authentication of mechanism 'PLAIN'") || !other.ended() {
		t.Errorf("another mechanism: %d %s", code, text)
	}
	other = enter()
	other.handshake(1, "PLAIN")
	if code, text, _ := other.authenticate("\x00*\x00star"); code != 58 || text != "Cannot change principals during re-authentication from User.alice: User.*" || !other.ended() {
		t.Errorf("another user: %d %s", code, text)
	}
	late := login(soon, short)
	time.Sleep((short + 10) * time.Millisecond)
	if late.served() {
		t.Error("a client is served after its session")
	}
	late = login(soon, short)
	time.Sleep((short + 10) * time.Millisecond)
	late.handshake(1, "PLAIN")
	if code, _, _ := late.authenticate(alice); code != 0 {
		t.Error("a client cannot re-authenticate after its session")
	}
	if strings.Contains(log.String(), "tweety") {
		t.Error("a password is in the log")
	}
}

// Users and mechanisms can be changed while the broker runs; a password that is stored in the cluster is
// described nowhere.
func TestLoginsChangeWhileRunning(t *testing.T) {
	t.Parallel()
	n, addr, log := startLogins(t)
	admin := kadm.NewClient(client(t, n))
	const property = "listener.name.clients.plain.sasl.jaas.config"
	alter := func(name, value string) error {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		altered, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: name, Value: &value}}, 1)
		if err != nil {
			return err
		}
		return altered[0].Err
	}
	if err := alter(property, jaas.PlainModule+` required user_carol=tweety`); err == nil {
		t.Error("a login without its semicolon was stored")
	}
	if err := alter(property, jaas.PlainModule+` required user_carol=tweety;`); err != nil {
		t.Fatal(err)
	}
	carol := plain.Auth{User: "carol", Pass: "tweety"}.AsMechanism()
	await.True(t, "the new user logs in", func() bool { return logIn(t, addr, carol) == nil })
	if logIn(t, addr, plain.Auth{User: "alice", Pass: alicesPassword}.AsMechanism()) == nil {
		t.Error("a user who was removed logs in")
	}
	if err := alter("listener.name.clients.sasl.enabled.mechanisms", "SCRAM-SHA-256"); err != nil {
		t.Fatal(err)
	}
	await.True(t, "PLAIN is refused", func() bool { return errors.Is(logIn(t, addr, carol), kerr.UnsupportedSaslMechanism) })
	described, err := admin.DescribeBrokerConfigs(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for _, c := range described[0].Configs {
		found = found || c.Key == property
		if strings.Contains(c.MaybeValue(), "tweety") {
			t.Errorf("%s is described with its password", c.Key)
		}
	}
	if !found || strings.Contains(log.String(), "tweety") {
		t.Errorf("%s is described: %v; the log has the password: %v", property, found, strings.Contains(log.String(), "tweety"))
	}
}
