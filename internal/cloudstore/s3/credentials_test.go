// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"gregor/internal/base/objstore"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/mockhttp"
)

// behindProxy returns the settings of a store with TLS that accepts one access key.
func behindProxy(network *mockhttp.Network, key string) config.ObjectStore {
	endpoint, truststore := network.ServeTLS(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential="+key+"/") {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	return settingsFor(endpoint, map[string]string{"ssl.truststore.location": truststore, "s3.proxy.url": network.Proxy()})
}

func write(t *testing.T, network *mockhttp.Network, c config.ObjectStore) error {
	s, err := openIn(network, c)
	if err != nil {
		return err
	}
	return s.Put(t.Context(), "k", strings.NewReader("x"))
}

func TestTokenServiceIsReachedWithProxyAndTruststore(t *testing.T) {
	network := mockhttp.New(t)
	sts, _ := network.ServeTLS(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
			<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>of-%s</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
			<Expiration>2200-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult>
			</AssumeRoleWithWebIdentityResponse>`, r.FormValue("WebIdentityToken"))
	})
	t.Setenv("AWS_ENDPOINT_URL_STS", sts)
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", network.File("pod"))
	c := behindProxy(network, "of-pod")
	c.Role = true

	assert.NoError(t, write(t, network, c))
	assert.Equal(t, "tunnels to the token service and the store", network.Tunnels.Load(), 2)
}

func TestRoleAsLastResort(t *testing.T) {
	network := mockhttp.New(t)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", network.Serve(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"AccessKeyId": "role", "SecretAccessKey": "s", "Expiration": "2200-01-01T00:00:00Z"}`)
	}))
	c := behindProxy(network, "role")
	assert.Result(t, "a role that no setting allows", "", write(t, network, c), "error: set aws.role=true")

	c.RoleAsLastResort = true
	assert.NoError(t, write(t, network, c))

	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", network.Serve(http.NotFound))
	if err := write(t, network, c); !errors.Is(err, objstore.ErrCredentials) {
		t.Errorf("a container without a role: got %v, want %v", err, objstore.ErrCredentials)
	}

	t.Setenv("AWS_ACCESS_KEY_ID", "role")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
	assert.Result(t, "a key in the environment", "", write(t, network, c), "")
}
