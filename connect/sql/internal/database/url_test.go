// SPDX-License-Identifier: Apache-2.0

package database

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect"
)

func TestURLs(t *testing.T) {
	for text, want := range map[string]string{
		"jdbc:postgresql://a,[::1]:1/d?ssl":                                                 "verify-full",
		"jdbc:mariadb://a":                                                                  "prefer",
		"jdbc:mysql://a/d?useSSL=true&verifyServerCertificate=false":                        "require",
		"jdbc:mysql://a/d?sslMode=VERIFY_CA":                                                "verify-ca",
		"jdbc:mysql://a/d?useSSL=true":                                                      "require",
		"jdbc:mysql://a/d?useSSL=true&requireSSL=true":                                      "require",
		"jdbc:mysql://a/d?useSSL=true&verifyServerCertificate=true":                         "verify-ca",
		"jdbc:mysql://a/d?useSSL=true&trustCertificateKeyStoreUrl=x":                        "verify-ca",
		"jdbc:mysql://a/d?useSSL=false&requireSSL=true":                                     "disable",
		"jdbc:mariadb://a/d?useSsl=true":                                                    "verify-full",
		"jdbc:mariadb://a/d?useSsl=true&disableSslHostnameVerification=true":                "verify-ca",
		"jdbc:postgresql://a/d?ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory": "require",
		"jdbc:mysql://a/d?zeroDateTimeBehavior=drop":                                        "unknown zeroDateTimeBehavior",
		"jdbc:mysql://a/d?socketTimeout=secret":                                             "socketTimeout that is not",
		"jdbc:mysql:///d?socketFactory=a.B":                                                 "needs a Java driver",
		"jdbc:mysql://a/d?sslMode=yes":                                                      "unknown sslmode",
		"jdbc:oracle:thin:u/secret@a":                                                       "must begin",
		"jdbc:mysql://a/d?password=secret%":                                                 "percent-encoded",
	} {
		s, err := ParseURL(text, nil)
		got, _ := s.tlsMode()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestDriversUseTheWorkersDialer(t *testing.T) {
	refused := errors.New("refused by the test")
	for _, text := range []string{"jdbc:postgresql://database.invalid/d?user=u", "jdbc:mysql://database.invalid/d"} {
		s, _ := Configure(t.Context(), connect.Config{"connection.url": text})
		s.Access.Lookup = func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{netip.IPv6Loopback()}, nil }
		s.Access.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, refused }
		if _, err := s.Open(t.Context()); !errors.Is(err, refused) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestTableNames(t *testing.T) {
	odd := Table{`a."b`, " c,`d"}
	got := ParseTables(" x , db.s.y,," + Postgres.Table(odd) + ", " + MySQL.Table(odd))
	if want := []Table{{"", "x"}, {"s", "y"}, odd, odd}; !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func TestTimeouts(t *testing.T) {
	for _, c := range []struct {
		url, property, value string
		want                 time.Duration
	}{
		{"jdbc:mysql://a", "", "", 10 * time.Minute},
		{"jdbc:mysql://a", "topics", "t", 2 * time.Second},
		{"jdbc:mysql://a?socketTimeout=30", "", "", 30 * time.Millisecond},
		{"jdbc:postgresql://a?socketTimeout=30", "connection.socketTimeout", "5", 30 * time.Second},
		{"jdbc:postgresql://a", "connection.socketTimeout", "5", 5 * time.Second},
		{"jdbc:postgresql://a?socketTimeout=30", "gregor.query.timeout.ms", "7", 7 * time.Millisecond},
	} {
		s, err := Configure(t.Context(), connect.Config{"connection.url": c.url, c.property: c.value, "gregor.task.timeout.ms": "4000"})
		if err != nil || s.Timeout != c.want {
			t.Errorf("%+v: timeout %v, %v", c, s.Timeout, err)
		}
	}
}

func TestWeakTLSOptionsAreWarnedOf(t *testing.T) {
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused by the test") }
	ctx := connect.WithAccess(t.Context(), connect.Access{Dial: refuse})
	for url, want := range map[string]bool{
		"mysql://127.0.0.1?useSSL=true":                               true,
		"mysql://127.0.0.1?requireSSL=true":                           true,
		"mysql://127.0.0.1?verifyServerCertificate=true":              true,
		"mysql://127.0.0.1":                                           false,
		"mysql://127.0.0.1?useSSL=false&requireSSL=true":              false,
		"mysql://127.0.0.1?useSSL=true&verifyServerCertificate=false": false,
		"mysql://127.0.0.1?useSSL=true&sslMode=REQUIRED":              false,
		"mariadb://127.0.0.1?useSsl=true":                             false,
	} {
		var log strings.Builder
		_, _, err := Connect(ctx, connect.Config{"connection.url": url}, slog.New(slog.NewTextHandler(&log, nil)))
		if got := strings.Contains(log.String(), "sslMode=VERIFY_IDENTITY"); got != want || err == nil {
			t.Errorf("%s: warned = %v, error %v; want %v and the dialer's error", url, got, err, want)
		}
	}
}

func TestOptionsWithoutEffectAreLogged(t *testing.T) {
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused by the test") }
	ctx := connect.WithAccess(t.Context(), connect.Access{Dial: refuse})
	var log strings.Builder
	c := connect.Config{"connection.url": "jdbc:mysql://127.0.0.1?sslMode=DISABLED&tinyInt1isBit=false", "connection.currentSchema": "s"}
	_, _, _ = Connect(ctx, c, slog.New(slog.NewTextHandler(&log, nil)))
	if want := "options=currentschema,tinyint1isbit\n"; !strings.Contains(log.String(), want) {
		t.Errorf("the log has %q, want %q", log.String(), want)
	}
}
