// SPDX-License-Identifier: Apache-2.0

package server

import (
	"bufio"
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
	"gregor/internal/cli/command"
	"gregor/internal/client"
)

// startNode runs a node whose certificate is checked at the given times, and returns its first line of
// output that contains last. The node stops when the test ends.
func startNode(t *testing.T, s nodeFlags, checks <-chan time.Time, last string) string {
	t.Helper()
	return runUntil(t, last, func(ctx context.Context, e *command.Env) error { return serveChecked(ctx, e, s, checks) })
}

// runUntil is startNode for any command that runs until its context ends.
func runUntil(t *testing.T, last string, run func(context.Context, *command.Env) error) string {
	t.Helper()
	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := run(t.Context(), &command.Env{Out: w, Err: io.Discard})
		w.Close()
		ended <- err
	}()
	t.Cleanup(func() {
		_, _ = io.Copy(io.Discard, r)
		if err := <-ended; err != nil {
			t.Errorf("the command has failed: %v", err)
		}
	})
	for s := bufio.NewScanner(r); s.Scan(); {
		if strings.Contains(s.Text(), last) {
			return s.Text()
		}
	}
	t.Fatalf("the command has ended without printing %q", last)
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
	flags := nodeFlags{overrides: []string{"log.dirs=" + dir, "gregor.http.listener=none", listeners}}
	_, addr, _ := strings.Cut(startNode(t, flags, checks, "its ACLs"), "--brokers ")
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
