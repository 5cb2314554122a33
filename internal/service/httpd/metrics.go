// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"cmp"
	"errors"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"gregor/internal/diagnose/activity"
)

// reportExposure tells the log, the node and a metric of an unprotected listener that other machines reach.
func (s *Server) reportExposure(listener url.URL, bound net.IP) {
	lacks, warning := "login", "other machines reach a listener that needs no authentication"
	switch {
	case bound.IsLoopback() || s.options.Unguarded || (s.loginRequired() && listener.Scheme == "https"):
		return
	case s.loginRequired():
		lacks, warning = "tls", "passwords and tokens reach a listener unencrypted; use https"
	}
	s.env.Log.Warn(warning, "listener", listener.String())
	if s.env.Node != nil {
		s.env.Node.NoteExposed(activity.ExposedListener{Service: s.env.Name, URL: listener.String(), Lacks: lacks})
	}
	// Registering fails only if the gauge is there already.
	_ = s.env.Metrics.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "gregor_http_listener_exposed", Help: "1 for a listener that other machines reach, and that lacks authentication or TLS.",
		ConstLabels: prometheus.Labels{"service": s.env.Name, "listener": listener.String(), "lacks": lacks},
	}, func() float64 { return 1 }))
}

// observed measures requests, and logs the panics of their handlers.
func (s *Server) observed(next http.Handler) http.Handler {
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "gregor_http_request_duration_seconds", Help: "Time to answer a request to a service, by status code.",
		Buckets: prometheus.ExponentialBuckets(0.001, 4, 8),
	}, []string{"service", "code"})
	if other, ok := errors.AsType[prometheus.AlreadyRegisteredError](s.env.Metrics.Register(seconds)); ok {
		seconds = other.ExistingCollector.(*prometheus.HistogramVec)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began, recorder := time.Now(), &statusRecorder{ResponseWriter: w}
		defer func() {
			if cause := recover(); cause != nil {
				s.panicked(recorder, r, cause)
			}
			seconds.WithLabelValues(s.env.Name, strconv.Itoa(cmp.Or(recorder.status, http.StatusOK))).Observe(time.Since(began).Seconds())
		}()
		next.ServeHTTP(recorder, r)
	})
}

func (s *Server) panicked(w http.ResponseWriter, r *http.Request, cause any) {
	if err, ok := cause.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(cause)
	}
	s.env.Log.Error("a request failed", "method", r.Method, "path", r.URL.Path, "panic", cause, "stack", string(debug.Stack()))
	s.options.Error(w, http.StatusInternalServerError, "Internal error; see the server's log")
}

// CountAs sets the status under which the metrics count a response. It is for a protocol that
// sends its errors with the status 200.
func CountAs(w http.ResponseWriter, status int) {
	switch w := w.(type) {
	case *statusRecorder:
		w.status = status
	case pacedWriter:
		CountAs(w.ResponseWriter, status)
	}
}

type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (w *statusRecorder) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

func (w *statusRecorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }
func (w *statusRecorder) Flush()                      { _ = w.FlushError() }
func (w *statusRecorder) FlushError() error {
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// withMetricsPage serves /metrics for a service that has no node to do so.
func (s *Server) withMetricsPage(next http.Handler) http.Handler {
	gatherer, ok := s.env.Metrics.(prometheus.Gatherer)
	if !ok || s.env.Node != nil {
		return next
	}
	page := promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: 4})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == "/metrics" {
			page.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}
