// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/broker/access/setup"
	"gregor/internal/client"
)

// runServer starts gregor server and returns what it prints up to its last line, and a way to stop it.
func runServer(t *testing.T, last string, args ...string) (lines []string, stop func()) {
	t.Helper()
	return runChecked(t, nil, last, args...)
}

// runChecked is runServer with the times at which the certificate is checked.
func runChecked(t *testing.T, checks <-chan time.Time, last string, args ...string) (lines []string, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	var stderr bytes.Buffer
	ended := make(chan int, 1)
	go func() {
		status := Main(ctx, append([]string{"gregor", "server"}, args...), &Env{Out: w, Err: &stderr, Serve: func(ctx context.Context, s ServerSettings) error {
			return serveChecked(ctx, s, checks)
		}})
		w.Close()
		ended <- status
	}()
	for s := bufio.NewScanner(r); s.Scan(); {
		lines = append(lines, s.Text())
		if strings.Contains(s.Text(), last) {
			break
		}
	}
	go io.Copy(io.Discard, r)
	stop = func() {
		cancel()
		if status := <-ended; status != 0 {
			t.Errorf("status %d\n%s", status, &stderr)
		}
	}
	if len(lines) == 0 || !strings.Contains(lines[len(lines)-1], last) {
		cancel()
		<-ended
		t.Fatalf("%q\n%s", lines, &stderr)
	}
	return lines, stop
}

// Goal: every command that gregor server --secure prints works as it stands, and who does not log in is
// not served, also after a start without the flag.
func TestServerSecure(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	args := []string{"-o", "log.dirs=" + dir, "-o", "gregor.http.listener=none", "-o", "listeners=SASL_SSL://localhost:0,NODES://localhost:0"}
	secret := ""
	for _, flags := range [][]string{{"--secure"}, nil, {"--secure"}} {
		lines, stop := runServer(t, "its rights", append(flags, args...)...)
		if secret == "" {
			raw, err := os.ReadFile(filepath.Join(dir, "security", "admin.properties"))
			if err != nil {
				t.Fatal(err)
			}
			_, rest, _ := strings.Cut(string(raw), `password="`)
			secret, _, _ = strings.Cut(rest, `"`)
			if len(secret) != 24 {
				t.Fatalf("a password of %d characters", len(secret))
			}
		} else if flags != nil { // the third start: the user is there already
			mustDo(t, "user delete billing "+connectionFlags(lines))
		}
		addr := ""
		for _, line := range lines {
			if strings.Contains(line, secret) {
				t.Error("the password is printed")
			}
			line = strings.ReplaceAll(line, "'", "")
			if _, words, ok := strings.Cut(line, " gregor "); ok && (flags != nil || !strings.HasPrefix(words, "user add")) {
				var out bytes.Buffer
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				if status := Main(ctx, append([]string{"gregor"}, strings.Fields(words)...), &Env{Out: &out, Err: &out, In: strings.NewReader("pw\n")}); status != 0 {
					t.Errorf("gregor %s: status %d, %s", words, status, &out)
				}
				cancel()
			} else if _, words, ok := strings.Cut(line, " kafka-topics "); ok {
				mustDo(t, "kafka-topics "+words)
				addr = strings.Fields(words)[1]
			}
		}
		if flags != nil { // with the right to write, and no other
			raw, err := os.ReadFile(filepath.Join(dir, "security", "admin.properties"))
			if err != nil {
				t.Fatal(err)
			}
			billing := filepath.Join(t.TempDir(), "billing.properties")
			text := strings.NewReplacer(`"admin"`, `"billing"`, secret, "pw").Replace(string(raw))
			if err := os.WriteFile(billing, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			command(t, "topic create orders "+connectionFlags(lines)) // the third start has it already
			mustDo(t, "produce orders --client-config "+billing+" -b "+addr)
		}
		if _, status := command(t, "topic list -b "+addr); status != 1 || addr == "" {
			t.Errorf("%s without a login: status %d", addr, status)
		}
		stop()
	}
	if _, err := secured(&ServerSettings{Secure: true, File: "x"}); err == nil {
		t.Error("--secure with --config is accepted")
	}
}

// connectionFlags are those that the server prints for its own tools.
func connectionFlags(lines []string) string {
	for _, l := range lines {
		if _, flags, ok := strings.Cut(l, "gregor topic list "); ok {
			return flags
		}
	}
	return ""
}

// connections counts those that a client opens.
type connections struct{ atomic.Int32 }

func (c *connections) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) { c.Add(1) }

// Goal: a node that is never restarted always has a valid certificate, and its clients notice nothing.
func TestCertificateOfRunningServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	listeners := "listeners=SASL_SSL://localhost:0,NODES://localhost:0"
	// Two thirds of 90 days are over in a few minutes: the broker takes only certificates that are valid now.
	began := time.Now().Add(-60*24*time.Hour + 30*time.Minute)
	n, err := setup.Open(setup.Options{Secure: true, Overrides: []string{"log.dirs=" + dir, listeners}, Now: began})
	if err != nil {
		t.Fatal(err)
	}
	checks := make(chan time.Time)
	lines, stop := runChecked(t, checks, "its rights", "-o", "log.dirs="+dir, "-o", "gregor.http.listener=none", "-o", listeners)
	defer stop()
	_, addr, _ := strings.Cut(connectionFlags(lines), "--brokers ")
	opts, err := client.FileOptions(n.AdminFile, map[string]string{}, map[string]string{"bootstrap.servers": addr}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var opened connections
	cl, err := kgo.NewClient(append(opts, kgo.WithHooks(&opened))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ca, err := os.ReadFile(filepath.Join(dir, "security", "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	presented := func() *x509.Certificate {
		c, err := tls.Dial("tcp", addr, &tls.Config{RootCAs: roots})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		return c.ConnectionState().PeerCertificates[0]
	}
	ping := func() {
		if err := cl.Ping(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	ping() // at the bootstrap address
	ping() // at the one that the broker advertises, as from now on
	first, before := presented(), opened.Load()
	checks <- time.Now()
	checks <- time.Now().Add(20 * time.Minute)
	for end := time.Now().Add(time.Minute); presented().Equal(first); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the listener still has the old certificate")
		}
		ping()
	}
	ping()
	if left := time.Until(presented().NotAfter); left < 90*24*time.Hour || opened.Load() != before {
		t.Errorf("%v left; %d connections, then %d", left, before, opened.Load())
	}
}

func TestFailedRenewalIsLogged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n, err := setup.Open(setup.Options{Secure: true, Overrides: []string{"log.dirs=" + dir}, Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "security", "ca-key.pem")); err != nil {
		t.Fatal(err)
	}
	checks := make(chan time.Time)
	r, w := io.Pipe()
	go keepCertificate(t.Context(), n, checks, slog.New(slog.NewJSONHandler(w, nil)))
	log := bufio.NewScanner(r)
	for range 2 { // it is tried again
		checks <- time.Now().Add(61 * 24 * time.Hour)
		if !log.Scan() || !strings.Contains(log.Text(), "could not be renewed") || !strings.Contains(log.Text(), "ca-key.pem") {
			t.Errorf("the log says %q", log.Text())
		}
	}
}
