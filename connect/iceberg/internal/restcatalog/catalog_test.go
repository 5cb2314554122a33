// SPDX-License-Identifier: Apache-2.0

package restcatalog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"gregor/connect"
	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/testing/assert"
)

// exchange is a request that a script expects, as METHOD PATH, and its answer.
type exchange struct {
	request string
	status  int
	body    string
	// instead gives the answer, if it is set.
	instead func(*http.Request) (*http.Response, error)
}

// script is a transport that opens no connection.
type script struct {
	t        *testing.T
	expected []exchange
	requests []*http.Request
	bodies   []string
}

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	got := r.Method + " " + strings.TrimPrefix(r.URL.String(), "http://catalog.test")
	if len(s.expected) == 0 || s.expected[0].request != got {
		s.t.Fatalf("the request is %s, want the first of %v", got, s.expected)
	}
	e := s.expected[0]
	s.expected = s.expected[1:]

	var body []byte
	if r.Body != nil {
		body = assert.Must(io.ReadAll(r.Body))
	}
	s.requests, s.bodies = append(s.requests, r), append(s.bodies, string(body))
	if e.instead != nil {
		return e.instead(r)
	}

	w := httptest.NewRecorder()
	w.Header().Set("Location", "http://elsewhere.test/")
	w.WriteHeader(e.status)
	w.WriteString(e.body)
	return w.Result(), nil
}

func newScripted(t *testing.T, o Options, expected ...exchange) (*Catalog, *script) {
	s := &script{t: t, expected: expected}
	t.Cleanup(func() { assert.Equal(t, "requests that were not sent", len(s.expected), 0) })

	o.URI, o.Transport, o.Timeout = "http://catalog.test/", s, time.Minute
	if o.Storage == nil {
		o.Storage = func(location string, _ map[string]string) (catalog.Storage, error) {
			return catalog.Storage{Root: location + "/"}, nil
		}
	}
	return assert.Must(New(o)), s
}

func answer(request string, status int, body string) exchange {
	return exchange{request: request, status: status, body: body}
}

func refusal(request string, status int) exchange {
	return answer(request, status, `{"error":{"type":"SomeException","message":"the reason"}}`)
}

const (
	load   = "GET /v1/namespaces/shop/tables/orders"
	commit = "POST /v1/namespaces/shop/tables/orders"
)

var (
	orders      = catalog.Name{Namespace: []string{"shop"}, Table: "orders"}
	plainConfig = answer("GET /v1/config", 200, `{"defaults":{},"overrides":{}}`)
)

func tableAt(sequence int) string {
	return fmt.Sprintf(`{"metadata-location":"s3://lake/t/m.json","metadata":{"format-version":2,"table-uuid":"u","location":"s3://lake/t",
		"last-sequence-number":%d,"schemas":[{"type":"struct","schema-id":0,"fields":[]}],"partition-specs":[{"spec-id":0,"fields":[]}]}}`, sequence)
}

// kindOf names what an error tells the caller.
func kindOf(err error) string {
	var kinds []string
	for kind, target := range map[string]error{
		"no table": catalog.ErrNoTable, "exists": catalog.ErrExists, "conflict": metadata.ErrConflict, "permanent": metadata.ErrUnsupported,
	} {
		if errors.Is(err, target) {
			kinds = append(kinds, kind)
		}
	}
	if err != nil && kinds == nil {
		return "temporary"
	}
	return strings.Join(kinds, " and ")
}

func TestRoutesFollowTheConfiguration(t *testing.T) {
	name := catalog.Name{Namespace: []string{"a b", "c+d"}, Table: "x/y?"}
	for config, path := range map[string]string{
		`{}`: "/v1/namespaces/a%20b%1Fc%2Bd/tables/x%2Fy%3F",
		`{"defaults":{"prefix":"no"},"overrides":{"prefix":"catalogs/1","uri":"http://elsewhere.test"}}`: "/v1/catalogs/1/namespaces/a%20b%1Fc%2Bd/tables/x%2Fy%3F",
		`{"defaults":{"prefix":"arn%3Ab%2Fc"},"overrides":{"namespace-separator":"%2E"}}`:                "/v1/arn%3Ab%2Fc/namespaces/a%20b%2Ec%2Bd/tables/x%2Fy%3F",
	} {
		table := answer("GET "+path, 200, tableAt(1))
		c, _ := newScripted(t, Options{Warehouse: "s3://w&x"}, answer("GET /v1/config?warehouse=s3%3A%2F%2Fw%26x", 200, config), table, table)
		for range 2 {
			got := assert.Must(c.Load(t.Context(), name))
			assert.Equal(t, "the table", got.MetadataLocation+" "+got.Storage.Root, "s3://lake/t/m.json s3://lake/t/")
		}
	}
}

func TestErrorsOfLoad(t *testing.T) {
	forbidden := func(*http.Request) (*http.Response, error) { return nil, connect.ErrNotAllowed }
	for _, c := range []struct {
		exchanges  []exchange
		kind, text string
	}{
		{[]exchange{plainConfig, refusal(load, 404)}, "no table", "shop.orders"},
		{[]exchange{plainConfig, answer(load, 404, "a proxy's page")}, "temporary", "status 404"},
		{[]exchange{plainConfig, refusal(load, 401)}, "permanent", "check the credentials"},
		{[]exchange{plainConfig, answer(load, 403, `{"Message":"bad\nsignature"}`)}, "permanent", `"bad\nsignature"`},
		{[]exchange{plainConfig, answer(load, 307, "")}, "permanent", "redirects are not followed"},
		{[]exchange{plainConfig, refusal(load, 429)}, "temporary", "SomeException: the reason"},
		{[]exchange{plainConfig, answer(load, 200, `{"metadata":{"format-version":3}}`)}, "permanent", "format version"},
		{[]exchange{plainConfig, answer(load, 200, strings.Repeat(" ", maxAnswerBytes+1))}, "permanent", "more than 32 MiB"},
		{[]exchange{refusal(plainConfig.request, 404)}, "permanent", "address and warehouse"},
		{[]exchange{refusal(plainConfig.request, 503)}, "temporary", "status 503"},
		{[]exchange{answer(plainConfig.request, 200, "<html>")}, "permanent", "not the configuration"},
		{[]exchange{answer(plainConfig.request, 200, `{"overrides":{"prefix":"a?b"}}`)}, "permanent", "the prefix"},
		{[]exchange{{request: plainConfig.request, instead: forbidden}}, "permanent", "not allowed"},
	} {
		client, _ := newScripted(t, Options{}, c.exchanges...)
		_, err := client.Load(t.Context(), orders)
		assert.Equal(t, "the kind of the error with "+c.text, kindOf(err), c.kind)
		assert.Result(t, "Load", "", err, "error: "+c.text)
	}
}

func TestInvalidNamesAndAddressesSendNothing(t *testing.T) {
	c, _ := newScripted(t, Options{})
	for _, name := range []catalog.Name{{Table: "t"}, {Namespace: []string{".."}, Table: "t"}, {Namespace: []string{"n"}}} {
		_, err := c.Load(t.Context(), name)
		assert.Equal(t, "the error for "+name.String(), kindOf(err), "permanent")
	}

	for _, address := range []string{"", "c.test", "ftp://c.test", "http://u:p@c.test", "http://c.test/?a", "http://%"} {
		assert.Result(t, "CheckURL of "+address, "", CheckURL(address), "error: must be http")
	}
}

func TestAForbiddenLocationIsRefused(t *testing.T) {
	forbid := func(string, map[string]string) (catalog.Storage, error) {
		return catalog.Storage{}, connect.ErrNotAllowed
	}
	c, _ := newScripted(t, Options{Storage: forbid}, plainConfig, answer(load, 200, tableAt(1)))
	_, err := c.Load(t.Context(), orders)
	assert.Result(t, "Load", "", err, `error: at "s3://lake/t": not allowed`)
}

func TestCreateMakesTheMissingLevels(t *testing.T) {
	const create, namespaces = "POST /v1/namespaces/a%1Fb%1Fc%1Fd/tables", "POST /v1/namespaces"
	const look = "GET /v1/namespaces/a%1Fb%1Fc%1Fd"
	c, s := newScripted(t, Options{Root: "s3://lake/"}, plainConfig, refusal(look, 404),
		refusal("GET /v1/namespaces/a", 403), answer("GET /v1/namespaces/a%1Fb", 200, "{}"),
		refusal("GET /v1/namespaces/a%1Fb%1Fc", 404), refusal(namespaces, 409),
		refusal("GET /v1/namespaces/a%1Fb%1Fc%1Fd", 404), answer(namespaces, 200, "{}"),
		answer(create, 200, tableAt(0)), refusal(look, 403), refusal(create, 409))
	name := catalog.Name{Namespace: []string{"a", "b", "c", "d"}, Table: "t"}
	d := metadata.Definition{Schema: schema.Schema{Fields: []schema.Field{}}, Properties: map[string]string{"k": "v"}}

	_, err := c.Create(t.Context(), name, d)
	assert.NoError(t, err)
	assert.Equal(t, "the namespace", s.bodies[7], `{"namespace":["a","b","c","d"],"properties":{}}`)
	for _, part := range []string{
		`"name":"t"`, `"location":"s3://lake/a/b/c/d/t"`, `"partition-spec":{"spec-id":0,"fields":[]}`,
		`{"format-version":"2","gregor.manifest-names":"true","k":"v"}`,
	} {
		assert.Equal(t, part+" is in "+s.bodies[8], strings.Contains(s.bodies[8], part), true)
	}

	_, err = c.Create(t.Context(), name, d)
	assert.Equal(t, "the second Create", kindOf(err), "exists")
}

func TestOutcomesOfACommit(t *testing.T) {
	const unknown = "the outcome of the commit is unknown"
	lost := func(*http.Request) (*http.Response, error) { return nil, io.ErrUnexpectedEOF }
	cut := func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))}, nil
	}
	silent := func(r *http.Request) (*http.Response, error) {
		<-r.Context().Done()
		return nil, context.Cause(r.Context())
	}

	for name, c := range map[string]struct {
		exchanges  []exchange
		kind, text string
	}{
		"success":           {[]exchange{answer(commit, 200, tableAt(2))}, "", ""},
		"conflict":          {[]exchange{refusal(commit, 409)}, "conflict", "the reason"},
		"dropped table":     {[]exchange{refusal(commit, 404)}, "no table", "shop.orders"},
		"invalid":           {[]exchange{refusal(commit, 400), answer(load, 200, tableAt(1))}, "permanent", "the reason"},
		"other branch":      {[]exchange{refusal(commit, 400), answer(load, 200, tableAt(2))}, "conflict", "sequence number"},
		"server error":      {[]exchange{refusal(commit, 500)}, "temporary", unknown},
		"gateway's timeout": {[]exchange{answer(commit, 504, "")}, "temporary", unknown},
		"half an answer":    {[]exchange{answer(commit, 200, tableAt(2)[:80])}, "temporary", unknown},
		"lost answer":       {[]exchange{{request: commit, instead: lost}}, "temporary", unknown},
		"cut answer":        {[]exchange{{request: commit, instead: cut}}, "temporary", unknown},
		"no answer":         {[]exchange{{request: commit, instead: silent}}, "temporary", unknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, s := newScripted(t, Options{}, append([]exchange{plainConfig}, c.exchanges...)...)
			change := metadata.Change{Base: &metadata.Metadata{UUID: "u", LastSequenceNumber: 1}, Expire: []int64{7}}
			_, err := client.Commit(t.Context(), orders, change)

			assert.Equal(t, name+": the request", s.bodies[1], string(assert.Must(change.MarshalJSON())))
			assert.Equal(t, name+": the kind of the error", kindOf(err), c.kind)
			assert.Equal(t, fmt.Sprintf("%s: %q is in %v", name, c.text, err), strings.Contains(fmt.Sprint(err), c.text), true)
		})
	}
}
