// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/cli/command"
	"gregor/internal/cli/profile"
	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

// startServiceOf stands for both services of a cluster. It counts the requests that are not for its identity.
func startServiceOf(t *testing.T, cluster string) (url string, requests *atomic.Int32) {
	requests = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/":
			fmt.Fprintf(w, `{"kafka_cluster_id":%q}`, cluster)
		case "/v1/metadata/id":
			fmt.Fprintf(w, `{"scope":{"clusters":{"kafka-cluster":%q}}}`, cluster)
		default:
			requests.Add(1)
			fmt.Fprint(w, "[]")
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

func TestDefaultAddressOfAnotherClustersService(t *testing.T) {
	t.Setenv("KAFKA_BROKERS", "")
	t.Setenv("KAFKA_CONNECT_URL", "")
	b, profiles := brokertest.Start(t), profile.Dir(t.TempDir())
	assert.NoError(t, profiles.Save("prod", client.Properties{"bootstrap.servers": b.Addr()}))
	assert.NoError(t, profiles.Save("broken", client.Properties{"bootstrap.servers": b.Addr(), "security.protocol": "none"}))

	const change, refusal, warning, unknown = "DELETE /connectors/c", "nothing was changed", "warning: the Connect", "it is unknown"
	prod := command.Connection{Profile: "prod"}
	for _, c := range []struct {
		name             string
		connection       command.Connection
		cluster, request string
		isGiven          bool
		want             string
	}{
		{"a change", prod, "other", change, false, refusal},
		{"a new schema", prod, "other", "POST /subjects/s/versions", false, refusal},
		{"a route of a later release", prod, "other", "POST /later", false, refusal},
		{"a read that leads to a change", command.Connection{Profile: "prod", ActsOnAnswers: true}, "other", "GET /connectors", false, refusal},
		{"a read", prod, "other", "GET /connectors", false, warning},
		{"a look-up", prod, "other", "POST /subjects/a%2Fb", false, warning},
		{"a test of compatibility", prod, "other", "POST /compatibility/subjects/s/versions", false, warning},
		{"brokers without a profile", command.Connection{Brokers: b.Addr()}, "other", change, false, warning},
		{"a service that names no cluster", prod, "", change, false, unknown},
		{"brokers that cannot be asked", command.Connection{Profile: "broken"}, "other", change, false, unknown},
		{"a tunnel", prod, b.Services().ClusterID(), change, false, ""},
		{"a given address", prod, "other", change, true, ""},
		{"no chosen cluster", command.Connection{}, "other", change, false, ""},
	} {
		var said bytes.Buffer
		c.connection.Env = &Env{Profiles: profiles, Err: &said}
		url, requests := startServiceOf(t, c.cluster)
		given := ""
		if c.isGiven {
			given = url
		}

		method, path, _ := strings.Cut(c.request, " ")
		for range 2 {
			_, web, err := c.connection.WorkerClient(given, url)
			assert.NoError(t, err)
			resp, err := web.Do(assert.Must(http.NewRequestWithContext(t.Context(), method, url+path, nil)))
			if err != nil {
				fmt.Fprintln(&said, command.OtherClusterError(err))
			} else {
				resp.Body.Close()
			}
			web.CloseIdleConnections()
		}

		if got := said.String(); !strings.Contains(got, c.want) || (c.want == "" && got != "") || strings.Count(got, "warning") > 1 {
			t.Errorf("%s: got %q, want %q and at most one warning", c.name, got, c.want)
		}
		assert.Equal(t, c.name+": whether a request has arrived", requests.Load() > 0, c.want != refusal)
	}
}

func TestLoginSavesTheAddressesOfServices(t *testing.T) {
	t.Setenv("KAFKA_BROKERS", "")
	b, profiles := brokertest.Start(t), profile.Dir(t.TempDir())
	own, requests := startServiceOf(t, b.Services().ClusterID())
	other, _ := startServiceOf(t, "other")
	t.Setenv("KAFKA_CONNECT_URL", other)
	t.Setenv("SCHEMA_REGISTRY_URL", other)
	run := func(line string, status int, message string) string {
		t.Helper()
		var out, said bytes.Buffer
		got := Main(t.Context(), strings.Fields("gregor "+line), &Env{Profiles: profiles, Out: &out, Err: &said})
		if got != status || !strings.Contains(said.String(), message) || (message == "" && strings.Contains(said.String(), "url")) {
			t.Fatalf("%s: status %d with %q, want %d with %q", line, got, &said, status, message)
		}
		return out.String()
	}

	login := "login prod --no-tls -b " + b.Addr()
	for _, flag := range []string{"--registry=", "--registry=,", "--connect=ftp://127.0.0.1", "--connect=" + own + "," + own} {
		name, _, _ := strings.Cut(flag, "=")
		run(login+" "+flag, 2, name)
	}
	run(login+" --registry "+other, 0, "that schema registry belongs to another cluster")
	run(login+" --connect "+other, 0, "no longer has the schema registry at "+other)
	run(login+" --connect "+other+"/wrong", 0, "its test has failed")

	run(login+" --registry "+strings.Replace(own, "http://", "ann:secret@", 1)+" --connect "+own, 0, "")
	for _, line := range []string{"schema list", "connect pause lines", "topic list"} {
		run(line, 0, "")
	}
	assert.Equal(t, "the requests to the profile's services", requests.Load(), 2)
	assert.Equal(t, "the addresses without passwords", strings.Count(run("profile list --json", 0, ""), `"`+own+`"`), 2)
}

func TestLoginIsSavedOnlyForAnEncryptedRegistry(t *testing.T) {
	t.Parallel()
	for registry, want := range map[string]string{
		"https://r.example": "https://ann:a%2C%20b%40@r.example", "http://r.example": "", "https://r.example,http://s.example": "",
		"https://bob:x@r.example": "", "": "",
	} {
		p := client.Properties{}
		command.SetLogin(p, "PLAIN", "ann", "a, b@")
		(&loginCommand{registry: registry}).shareLoginWithRegistry(p)
		assert.Equal(t, "the address with the login for "+registry, p[command.Registry.Property], want)
		assert.Equal(t, "the login for other registries than "+registry, p[registryLogin], "")
	}
}
