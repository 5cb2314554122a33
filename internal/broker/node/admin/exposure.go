// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"log/slog"
	"net/netip"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
)

// ReportExposure tells the log, a metric and note if other machines reach the metrics at addr more
// easily than the cluster. Metrics name all topics, groups and users with quotas.
func ReportExposure(b *config.Broker, addr string, metrics prometheus.Registerer, log *slog.Logger, note func(activity.ExposedListener)) {
	bound, err := netip.ParseAddrPort(addr)
	if err != nil || bound.Addr().IsLoopback() {
		return
	}
	listener := b.HTTP.Scheme() + "://" + addr
	var lacks string
	switch {
	case b.HTTP.Password.Empty() && b.IsSecured():
		lacks = "login"
		log.Warn("other machines read the names of all topics, groups and users in the metrics; set gregor.http.password", "listener", listener)
	case !b.HTTP.Password.Empty() && !b.HTTP.TLS:
		lacks = "tls"
		log.Warn("the password for metrics reaches its listener unencrypted; use https in gregor.http.listener", "listener", listener)
	default:
		return
	}
	note(activity.ExposedListener{Service: "metrics", URL: listener, Lacks: lacks})
	// The services register the same metric for their listeners. Registering fails only if the gauge is there already.
	_ = metrics.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "gregor_http_listener_exposed", Help: "1 for a listener that other machines reach, and that lacks authentication or TLS.",
		ConstLabels: prometheus.Labels{"service": "metrics", "listener": listener, "lacks": lacks},
	}, func() float64 { return 1 }))
}
