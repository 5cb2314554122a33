// SPDX-License-Identifier: Apache-2.0

package java

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/java/child"
	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestOutcomeOfACall(t *testing.T) {
	certificate, key, err := child.NewAuthority()
	assert.NoError(t, err)
	identity := assert.Must(child.Issue(certificate, key, "127.0.0.1"))
	respond := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		}
	}

	for _, c := range []struct {
		what            string
		serve           http.HandlerFunc // nil if no child is ready
		refused, unsent bool
		want            string
	}{
		{"a success", respond(201, "{}"), false, false, "{}"},
		{"a refusal with a secret", respond(400, `{"message":"s3cret is wrong"}`), true, false, "error: 400 [hidden] is wrong"},
		{"a page of Jetty", respond(400, "<html>"), true, false, "error: 400 Bad Request"},
		{"an exception", respond(500, `{"message":"timed out"}`), false, false, "error: 500 timed out"},
		{"a broken connection", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, false, false, "error: unknown whether the request took effect"},
		{"no child", nil, false, true, "error: 503 The Java worker of 127.0.0.1:8083 is not ready"},
	} {
		r := newLeader(t, store.JavaAuthority{Certificate: certificate, Key: key}.Record())
		r.sentSecrets.Store(r.secretsOf(connect.Config{"pin": "s3cret"}, settingsOf(store.JavaClaim{Passwords: []string{"pin"}})))
		if c.serve != nil {
			server := httptest.NewUnstartedServer(c.serve)
			server.TLS = &tls.Config{Certificates: identity.ClientTLS().Certificates, MinVersion: tls.VersionTLS12}
			server.StartTLS()
			t.Cleanup(server.Close)
			r.report.Store(store.JavaReport{State: store.JavaReady, Address: server.Listener.Addr().String()})
		}

		response, err := r.Call(t.Context(), Request{Method: http.MethodPost, Path: "/connectors"})
		_, unsent := errors.AsType[unsentError](err)
		assert.Result(t, c.what, string(response.Body), withStatus(err), c.want)
		assert.Equal(t, "whether "+c.what+" is a refusal", isRefusal(err), c.refused)
		assert.Equal(t, "whether nothing was sent with "+c.what, unsent, c.unsent)
	}
}
