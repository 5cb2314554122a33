// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/base/wait"
	"gregor/internal/service/httpd"
)

// A flow runs without its invalid connectors, as in Kafka (MirrorHerder.java).
//
// Differs from Kafka, which logs each once: the log, the flow's health and a metric tell of them for as long as it runs.

func (w *flowWorker) dropInvalid() {
	var valid []map[string]string
	w.invalid = map[string]error{}
	for _, c := range w.Connectors {
		validation, err := w.runtime.Validate(c)
		switch problems := validation.Errors(); {
		case err != nil:
			w.invalid[c["name"]] = err
		case len(problems) > 0:
			w.invalid[c["name"]] = errors.New(strings.Join(problems, "\n"))
		default:
			valid = append(valid, c)
		}
	}
	w.Connectors = valid
}

func (w *flowWorker) remindOfInvalid(ctx context.Context) {
	for len(w.invalid) > 0 && ctx.Err() == nil {
		for name, err := range w.invalid {
			w.env.Log.Error("a connector is invalid, so it does not run, or keeps its stored settings; correct the file and restart",
				"connector", name, "error", err)
		}
		_ = wait.Sleep(ctx, time.Minute) // The loop notices the end of ctx.
	}
}

func (w *flowWorker) invalidGauge() prometheus.Gauge {
	gauge := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "gregor_mirror_invalid_connectors", Help: "Connectors of the flow whose settings in the file are invalid.",
	})
	gauge.Set(float64(len(w.invalid)))
	return gauge
}

// unhealthyIfInvalid names no setting, because the route needs no login.
func (w *flowWorker) unhealthyIfInvalid(next http.Handler) http.Handler {
	return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if len(w.invalid) == 0 || strings.Trim(r.URL.Path, "/") != "health" {
			next.ServeHTTP(out, r)
			return
		}
		httpd.WriteError(out, http.StatusInternalServerError, "A connector of this flow has an invalid setting; see the log.")
	})
}
