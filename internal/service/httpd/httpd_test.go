// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/service"
)

type onePassword struct{ service.Cluster }

func (onePassword) LoginRequired() bool { return true }

func (onePassword) Login(_ context.Context, c service.Credentials) (service.Identity, error) {
	if c.Password != "right" {
		return service.Identity{}, service.ErrLogin
	}
	return service.Identity{Principal: "User:" + c.User}, nil
}

func serve(t *testing.T, settings service.Settings) *Server {
	env := &service.Env{Cluster: onePassword{}, Settings: settings, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()}
	s, err := Listen(env, Options{Default: "127.0.0.1:0", MaxBody: 10})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	s.Serve(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	return s
}

func status(s *Server, r *http.Request) int {
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, r)
	return w.Code
}

func TestOtherSitesAreRefused(t *testing.T) {
	s := serve(t, service.Settings{
		"gregor.login": "none", "gregor.hosts": "API.example", "access.control.allow.origin": "https://*.shop.example",
	})
	for _, c := range []struct {
		method, header, body string
		want                 int
	}{
		{"GET", "Host: api.example.:80", "", 200},
		{"GET", "Host: [::1]:8082", "", 200},
		{"GET", "Host: rebound.example", "", 421},
		{"GET", "Sec-Fetch-Site: cross-site", "", 403},
		{"POST", "Origin: http://localhost:1", "", 200},
		{"POST", "Origin: http://localhost:2", "", 403},
		{"POST", "Origin: null", "", 403},
		{"POST", "Origin: https://a.shop.example", "", 200},
		{"DELETE", "Origin: https://a.shop.example", "", 403},
		{"POST", "Origin: https://ashop.example", "", 403},
		{"OPTIONS", "Access-Control-Request-Method: POST", "", 204},
		{"PUT", "Accept: */*", "", 200},
		{"POST", "Content-Type: text/plain; application/json", "{}", 415},
		{"POST", "Content-Type: Application/JSON; charset=utf-8", "{}", 200},
		{"POST", "Content-Type: application/json", "[1,2,3,4,5]", 413},
	} {
		r := httptest.NewRequest(c.method, "/", strings.NewReader(c.body))
		name, value, _ := strings.Cut(c.header, ": ")
		r.Header.Set(name, value)
		r.Host = cmp.Or(r.Header.Get("Host"), "localhost:1")
		if got := status(s, r); got != c.want {
			t.Errorf("%v: %d", c, got)
		}
	}
}

func TestFailedLoginsAreLimited(t *testing.T) {
	s := serve(t, nil)
	logIn := func(user, password string) int {
		r := httptest.NewRequest(http.MethodGet, "http://localhost/", nil)
		r.SetBasicAuth(user, password)
		return status(s, r)
	}
	synctest.Test(t, func(t *testing.T) {
		for range 2 * failureBurst {
			logIn("ann", "wrong")
		}
		locked, other := logIn("ann", "right"), logIn("bob", "right")
		time.Sleep(time.Second)
		if later := logIn("ann", "right"); locked != 429 || other != 200 || later != 200 {
			t.Errorf("at once %d, another user %d, later %d", locked, other, later)
		}
	})
}

func TestTakenPortNamesTheSetting(t *testing.T) {
	s := serve(t, nil)
	if _, err := Listen(s.env, Options{Default: s.URLs()[0]}); err == nil || !strings.HasPrefix(err.Error(), "listeners: ") {
		t.Error(err)
	}
}

func TestRatesForgetOnlyIdleKeys(t *testing.T) {
	r, now := NewRates[int](1, 2), time.Now()
	for i := range 3 * maxRateKeys {
		if !r.Take(i, now) || r.Take(-1, now) != (i < 2) {
			t.Fatalf("step %d", i)
		}
	}
	if n := len(r.recent) + len(r.older); n > 2*maxRateKeys {
		t.Errorf("%d keys", n)
	}
}

func TestExposedListenersAreReported(t *testing.T) {
	for _, c := range [][4]string{
		{"none", "https", "0.0.0.0", "login"}, {"required", "http", "192.0.2.1", "tls"}, {"required", "https", "::", ""}, {"none", "http", "::1", ""},
	} {
		s, lacks := serve(t, service.Settings{"gregor.login": c[0]}), ""
		s.reportExposure(url.URL{Scheme: c[1], Host: "host:1"}, net.ParseIP(c[2]))
		if families, _ := s.env.Metrics.(prometheus.Gatherer).Gather(); len(families) > 0 {
			lacks = families[0].Metric[0].Label[0].GetValue()
		}
		if lacks != c[3] {
			t.Errorf("%q: lacks %q", c, lacks)
		}
	}
}
