// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"net/http/httptest"
	"strings"
	"testing"

	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestOnlyProbesAndSignedRequestsOfWorkersNeedNoLogin(t *testing.T) {
	for request, want := range map[string]bool{
		"GET /health/":                       true,
		"POST /connectors/c/tasks":           true,
		"PUT /connectors/a%2Fb/fence/":       true,
		"GET /connectors/c/tasks":            false,
		"PUT /connectors/c/tasks":            false,
		"PUT /connectors/c%2Ffence":          false,
		"PUT /admin/loggers/fence":           false,
		"POST /connectors/c/tasks/0/restart": false,
	} {
		method, path, _ := strings.Cut(request, " ")
		r := httptest.NewRequest(method, path, nil)
		assert.Equal(t, request+" without a signature is public", IsPublic(r), path == "/health/")

		r.Header.Set(signatureHeader, "any")
		assert.Equal(t, request+" with a signature is public", IsPublic(r), want)
	}
}

func TestSignatures(t *testing.T) {
	a := newAPI(t)
	key := store.SessionKey{Key: []byte("the group's key"), Algorithm: "HmacSHA256"}
	send := func(algorithm, signature string) string {
		return a.call("stranger", "POST /connectors/mine/tasks []", algorithmHeader+": "+algorithm, signatureHeader+": "+signature)
	}
	wantMatch(t, "the empty key before there is one", send("HmacSHA256", sign("HmacSHA256", store.SessionKey{}, []byte("[]"))), `503 `)

	assert.NoError(t, a.Herder.Lead(t.Context(), func(store.Snapshot) ([]store.Record, error) { return []store.Record{key.Record()}, nil }))
	for _, c := range []struct{ what, algorithm, signature, want string }{
		{"a valid signature", "HmacSHA256", sign("HmacSHA256", key, []byte("[]")), `204$`},
		{"that of another body", "HmacSHA256", sign("HmacSHA256", key, []byte("[{}]")), `403 .*invalid signature`},
		{"that of another key", "HmacSHA256", sign("HmacSHA256", store.SessionKey{Key: []byte("old")}, []byte("[]")), `403 .*invalid signature`},
		{"an algorithm that is not listed", "HmacSHA1", sign("HmacSHA1", key, []byte("[]")), `400 .*is not in inter.worker.verification`},
		{"an unknown algorithm", "none", "any", `400 .*is not in inter.worker.verification`},
	} {
		wantMatch(t, c.what, send(c.algorithm, c.signature), c.want)
	}
	wantMatch(t, "an administrator without a signature", a.call("admin", "PUT /connectors/mine/fence"), `400 .*missing required signature`)
}
