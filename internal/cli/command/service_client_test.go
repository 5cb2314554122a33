// SPDX-License-Identifier: Apache-2.0

package command

import (
	"net/url"
	"testing"

	"gregor/internal/cli/profile"
	"gregor/internal/testing/assert"
)

func TestCurrentProfileIsOnlyForItsBrokersHosts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		scheme, host, brokers string
		want                  bool
	}{
		{"http", "127.0.0.1:8083", "localhost:9092", true},
		{"https", "b.example:8083", "a.example:9092, b.example:9092", true},
		{"http", "a.example:8083", "a.example:9092", false},
		{"https", "other.example", "a.example:9092", false},
		{"http", "localhost:8083", "a.example:9092", false},
	} {
		if got := IsBrokerHost(&url.URL{Scheme: c.scheme, Host: c.host}, c.brokers); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestCurrentProfileIsAlsoForItsEncryptedWorker(t *testing.T) {
	t.Parallel()
	env := &Env{Profiles: profile.Dir(t.TempDir()), Profile: "prod"}
	assert.NoError(t, env.Profiles.Save("prod", map[string]string{Worker.Property: "https://w.example:8083"}))
	for address, want := range map[string]bool{"https://w.example:8083": true, "http://w.example:8083": false, "https://x.example": false} {
		c := &Connection{Env: env, Overrides: map[string]string{Worker.Property: address}}
		assert.Equal(t, "whether "+address+" gets the login", len(assert.Must(c.serviceProperties(ParseServiceURL(address)))) > 0, want)
	}
}

func TestNamedProfileSendsNoPasswordToItsUnencryptedWorker(t *testing.T) {
	t.Parallel()
	env := &Env{Profiles: profile.Dir(t.TempDir())}
	for _, c := range []struct {
		saved, given string
		want         bool
	}{{"https://w.example", "", true}, {"http://w.example", "", false}, {"http://w.example", "http://w.example", true}} {
		p := map[string]string{Worker.Property: c.saved}
		SetLogin(p, "PLAIN", "ann", "secret")
		assert.NoError(t, env.Profiles.Save("prod", p))

		_, web, err := (&Connection{Env: env, Profile: "prod"}).WorkerClient(c.given, "")
		assert.NoError(t, err)
		assert.Equal(t, "a login for "+c.saved+" with --url="+c.given, web.Transport.(loginTransport).user != nil, c.want)
	}
}
