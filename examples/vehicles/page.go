// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"html/template"
	"net/http"

	"gregor/streams"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Parse(pageText))

// site serves the page, and single entries as JSON.
func site(vehicles streams.View[string, Vehicle], yards streams.View[string, int64]) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /vehicles/{key}", vehicles)
	mux.Handle("GET /yards/{key}", yards)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		var counts map[string]int64
		fleet, err := collect(r.Context(), vehicles)
		if err == nil {
			counts, err = collect(r.Context(), yards)
		}
		if err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_ = page.Execute(w, map[string]any{"Vehicles": fleet, "Yards": counts, "Err": err}) // fails when the browser has gone
	})
	return mux
}

func collect[V any](ctx context.Context, view streams.View[string, V]) (map[string]V, error) {
	all := map[string]V{}
	for r, err := range view.All(ctx) {
		if err != nil {
			return nil, err
		}
		all[r.Key] = r.Value
	}
	return all, nil
}
