// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/certs"
	"gregor/internal/security/certs/certstest"
)

func TestMetricsBehindTLSAndALogin(t *testing.T) {
	t.Parallel()
	trust, keys := certstest.New(t, "ca").Files(t, t.TempDir(), "node")
	endpoint, err := certs.New(config.TLS{KeyStore: config.Store{File: keys}, TrustStore: config.Store{File: trust}})
	if err != nil {
		t.Fatal(err)
	}
	var failures atomic.Int32
	s := start(t, func(c *Config) {
		c.TLS, c.Pprof = endpoint.Server(), true
		c.User, c.Password = "metrics", config.NewSecret("right")
		c.LoginFailed = func(string) { failures.Add(1) }
	})
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: endpoint.Client("localhost"), DisableKeepAlives: true}}
	for address, want := range map[string]int{
		"HOST/metrics": 401, "HOST/debug/pprof/cmdline": 401, "HOST/health/ready": 200,
		"metrics:wrong@HOST/metrics": 401, "other:right@HOST/metrics": 401, "metrics:right@HOST/metrics": 200,
	} {
		resp, err := client.Get("https://" + strings.Replace(address, "HOST", s.Addr(), 1))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: status %d, want %d", address, resp.StatusCode, want)
		}
	}
	if failures.Load() != 2 {
		t.Errorf("%d failed authentications were reported, want 2", failures.Load())
	}
}

func TestOpenMetricsAreReported(t *testing.T) {
	t.Parallel()
	secured, password := config.Security{Authorizer: true}, config.NewSecret("p")
	for _, c := range []struct {
		broker      config.Broker
		addr, lacks string
	}{
		{config.Broker{Security: secured}, "[::]:9644", "login"},
		{config.Broker{Listeners: []config.Listener{{Endpoint: config.Endpoint{Protocol: "SASL_SSL"}}}}, "192.0.2.1:9644", "login"},
		{config.Broker{HTTP: config.HTTP{Password: password}}, "192.0.2.1:9644", "tls"},
		{config.Broker{Security: secured, HTTP: config.HTTP{Password: password, TLS: true}}, "192.0.2.1:9644", ""},
		{config.Broker{Security: secured}, "127.0.0.1:9644", ""},
		{config.Broker{}, "192.0.2.1:9644", ""},
	} {
		var log strings.Builder
		metrics, lacks := prometheus.NewRegistry(), ""
		var noted activity.ExposedListener
		ReportExposure(&c.broker, c.addr, metrics, slog.New(slog.NewTextHandler(&log, nil)), func(l activity.ExposedListener) { noted = l })
		if families, _ := metrics.Gather(); len(families) > 0 {
			lacks = families[0].Metric[0].Label[0].GetValue()
		}
		if lacks != c.lacks || noted.Lacks != c.lacks || (log.Len() > 0) != (c.lacks != "") {
			t.Errorf("%s with %+v lacks %q and logs %q, want it to lack %q", c.addr, c.broker.HTTP, lacks, log.String(), c.lacks)
		}
	}
}
