// SPDX-License-Identifier: Apache-2.0

package restcatalog

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/metadata"
	"gregor/internal/cloudstore/s3"
	"gregor/internal/testing/assert"
)

const getToken = "POST /v1/oauth/tokens"

func issue(token string) exchange {
	return answer(getToken, 200, `{"access_token":"`+token+`","expires_in":100}`)
}

func TestTokensAreRenewedWhenOldOrRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := answer(load, 200, tableAt(1))
		c, s := newScripted(t, Options{OAuth: &OAuth{ClientID: "id", ClientSecret: "a&b", Scope: "catalog"}},
			issue("A"), plainConfig, table, table,
			issue("B"), table,
			refusal(load, 419), issue("C"), table,
			refusal(load, 401), issue("D"), refusal(load, 401))

		for _, pause := range []time.Duration{0, 89 * time.Second, time.Second, 0} {
			time.Sleep(pause)
			assert.Must(c.Load(t.Context(), orders))
		}
		_, err := c.Load(t.Context(), orders)
		assert.Equal(t, "the error for a rejected new token", kindOf(err), "permanent")

		tokens := ""
		for _, r := range s.requests {
			tokens += strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		}
		assert.Equal(t, "the tokens of the requests", tokens, "AAABBCCD")
		assert.Equal(t, "the form", s.bodies[0], "client_id=id&client_secret=a%26b&grant_type=client_credentials&scope=catalog")
	})
}

func TestErrorsOfLoginsHideSecrets(t *testing.T) {
	oauth := Options{OAuth: &OAuth{ClientSecret: "s3cret"}}
	for _, c := range []struct {
		options    Options
		exchanges  []exchange
		kind, text string
	}{
		{Options{Token: "s3cret"}, []exchange{answer(plainConfig.request, 401, `{"error":{"message":"s3cret?"}}`)}, "permanent", `"[hidden]?"`},
		{oauth, []exchange{answer(getToken, 400, `{"error":"invalid_client","error_description":"s3cret"}`)}, "permanent", "invalid_client: [hidden]"},
		{oauth, []exchange{issue("s3cret2"), answer(plainConfig.request, 500, `{"message":"s3cret2"}`)}, "temporary", `"[hidden]"`},
		{oauth, []exchange{answer(getToken, 200, "{}")}, "permanent", "access_token"},
		{oauth, []exchange{answer(getToken, 503, "s3cret")}, "temporary", "status 503"},
		{oauth, []exchange{issue("A"), plainConfig, refusal(load, 401), refusal(getToken, 404)}, "permanent", "the token endpoint"},
	} {
		client, _ := newScripted(t, c.options, c.exchanges...)
		_, err := client.Load(t.Context(), orders)
		assert.Equal(t, "the kind of the error with "+c.text, kindOf(err), c.kind)
		assert.Result(t, "Load", "", err, "error: "+c.text)
		assert.Equal(t, fmt.Sprint("the secret is in ", err), strings.Contains(fmt.Sprint(err), "s3cret"), false)
	}
}

func TestSignaturesAreThoseOfAWSsLibrary(t *testing.T) {
	const arn = "arn%3Aaws%3As3tables%3Aeu-west-1%3A1%3Abucket%2Flake"
	keys := func(context.Context) (s3.Keys, error) {
		return s3.Keys{ID: "id", Secret: "secret", SessionToken: "session"}, nil
	}
	options := Options{Warehouse: "arn:aws:s3tables:eu-west-1:1:bucket/lake", SigV4: &SigV4{"s3tables", "eu-west-1", keys}}
	c, s := newScripted(t, options, answer("GET /v1/config?warehouse="+arn, 200, `{"defaults":{"prefix":"`+arn+`"}}`),
		answer("POST /v1/"+arn+"/namespaces/a%1Fb/tables/x%20y", 200, tableAt(1)))
	name := catalog.Name{Namespace: []string{"a", "b"}, Table: "x y"}
	assert.Must(c.Commit(t.Context(), name, metadata.Change{Base: &metadata.Metadata{}}))

	for i, sent := range s.requests {
		got := sent.Header.Get("Authorization")
		_, names, _ := strings.Cut(got, "SignedHeaders=")
		names, _, _ = strings.Cut(names, ",")
		same := assert.Must(http.NewRequest(sent.Method, sent.URL.String(), nil))
		for name := range strings.SplitSeq(names, ";") {
			if name != "host" {
				same.Header.Set(name, sent.Header.Get(name))
			}
		}

		at := assert.Must(time.Parse("20060102T150405Z", sent.Header.Get("X-Amz-Date")))
		credentials := aws.Credentials{AccessKeyID: "id", SecretAccessKey: "secret", SessionToken: "session"}
		hash := fmt.Sprintf("%x", sha256.Sum256([]byte(s.bodies[i])))
		assert.NoError(t, v4.NewSigner().SignHTTP(t.Context(), credentials, same, hash, "s3tables", "eu-west-1", at))
		assert.Equal(t, "the signature of "+sent.URL.String(), got, same.Header.Get("Authorization"))
	}
}
