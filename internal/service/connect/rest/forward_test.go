// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"gregor/internal/testing/assert"
)

func startWorker(t *testing.T, serve http.HandlerFunc) *httptest.Server {
	worker := httptest.NewServer(serve)
	t.Cleanup(worker.Close)
	return worker
}

func TestRequestTakesAtMostTwoHops(t *testing.T) {
	a := newAPI(t)
	worker := startWorker(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%q", r.URL.RequestURI()+" "+r.Header.Get("Authorization")+r.Header.Get("Cookie"))
	})
	forward := func(query string) (string, error) {
		r := httptest.NewRequest(http.MethodPost, "/connectors/a%2Fb/restart"+query, nil)
		r.Header.Set("Authorization", "login")
		r.Header.Set("Cookie", "not for the worker")
		resp, err := a.forward(t.Context(), request{Request: r}, worker.URL+"/")
		if err != nil {
			return "", fmt.Errorf("%d %w", refusalOf(err).Status, err)
		}
		return fmt.Sprintf("%s", resp.body), nil
	}

	for query, want := range map[string]string{
		"":               `"/connectors/a%2Fb/restart?forward=true login"`,
		"?forward=true":  `"/connectors/a%2Fb/restart?forward=false login"`,
		"?forward=false": "error: 409 Cannot complete request",
	} {
		got, err := forward(query)
		assert.Result(t, "the query "+query, got, err, want)
	}
}

func TestResponsesOfAnotherWorker(t *testing.T) {
	for _, c := range []struct {
		what       string
		status     int
		body, want string
	}{
		{"a result", 200, `"done"`, "done"},
		{"a refusal", 409, `{"error_code":409,"message":"busy"}`, "error: 409 busy"},
		{"a refusal without a body", 404, "", "error: 404 HTTP 404 Not Found"},
		{"the page of a proxy", 502, "<html>", `error: responded with 502 Bad Gateway: "<html>"`},
		{"a page with the status of a success", 200, "<html>", "error: is not JSON"},
	} {
		worker := startWorker(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		})
		var got string
		err := Call{Method: http.MethodGet, URL: worker.URL}.Do(t.Context(), worker.Client(), &got)
		if err != nil {
			err = fmt.Errorf("%d %w", refusalOf(err).Status, err)
		}
		assert.Result(t, c.what, got, err, c.want)
	}
}

func TestStatusesOfAWorkerWithoutOurRoute(t *testing.T) {
	for status, want := range map[int]string{http.StatusNotFound: "[a b]", http.StatusForbidden: "error: 403"} {
		worker := startWorker(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == ProgressPath {
				w.WriteHeader(status)
				return
			}
			fmt.Fprint(w, `{"b":{"status":{"name":"b"}},"a":{"status":{"name":"a"}}}`)
		})
		all, err := FetchStatuses(t.Context(), worker.Client(), worker.URL)
		var names []string
		for _, s := range all {
			names = append(names, s.Name)
		}
		assert.Result(t, fmt.Sprint("the connectors after a ", status), fmt.Sprint(names), err, want)
	}
}
