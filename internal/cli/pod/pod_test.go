// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func contains(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func directory(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, content := range files {
		assert.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

func TestVariables(t *testing.T) {
	for _, c := range []struct {
		id            int
		address, want string
	}{
		{2, "k{id}:1", "ROLES=broker,controller KAFKA_LISTENERS=A://:1,CONTROLLER://:2 KAFKA_ADVERTISED_LISTENERS=A://k2:1,CONTROLLER://c:2]"},
		{3, "k:{30000+id}", "ID=3 KAFKA_PROCESS_ROLES=broker KAFKA_LISTENERS=A://:1 KAFKA_ADVERTISED_LISTENERS=A://k:30003]"},
		{3, "k{index}:1", "the only placeholders"},
		{-1, "k:1", "needs --id"},
	} {
		n := Node{ID: c.id, Voters: 3, Listeners: []string{"A://:1", "CONTROLLER://:2"}}
		n.Advertised = []string{"A://" + c.address, "CONTROLLER://c:2"}
		contains(t, fmt.Sprint(n.Variables()), c.want)
	}
}

func TestReadZone(t *testing.T) {
	dir := directory(t, map[string]string{"set": "zone-a\n", "empty": ""})
	assert.Equal(t, "the zone", assert.Must(ReadZone(filepath.Join(dir, "set"))), "zone-a")
	contains(t, fmt.Sprint(ReadZone(filepath.Join(dir, "empty"))), "zones.source")
}

func TestZoneOfANode(t *testing.T) {
	nodes := map[string]string{"labelled": `{"metadata":{"labels":{"topology.kubernetes.io/zone":"zone-a"}}}`, "bare": "{}"}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		node, ok := nodes[path.Base(r.URL.Path)]
		if !ok || r.Header.Get("Authorization") != "Bearer abc" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, node)
	}))
	defer server.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	api := API{Account: directory(t, map[string]string{"token": "abc", "ca.crt": string(ca)})}
	contains(t, fmt.Sprint(api.Zone(t.Context(), "labelled")), "not a pod")

	api.Host, api.Port, _ = net.SplitHostPort(server.Listener.Addr().String())
	for node, want := range map[string]string{"labelled": "zone-a", "bare": "no label", "other": "403"} {
		contains(t, fmt.Sprint(api.Zone(t.Context(), node)), want)
	}
}

func TestInstalled(t *testing.T) {
	assert.Equal(t, "before the installation", assert.Must(Installed(t.TempDir())), nil)
	if _, err := Installed(filepath.Join(t.TempDir(), "misspelt")); err == nil {
		t.Error("a missing directory passes for a first installation")
	}

	for file, content := range map[string]string{"server.properties": "", "release.json": `{"replicas":3,"fixed":{"voters":"3"}}`} {
		r := assert.Must(Installed(directory(t, map[string]string{file: content})))
		assert.Equal(t, "replicas by "+file, r.Replicas, 3)
		assert.NoError(t, r.CheckUpdate(Release{Fixed: map[string]string{"voters": "3", "new": "x"}}))
		contains(t, fmt.Sprint(r.CheckUpdate(Release{Fixed: map[string]string{"voters": "5"}})), "it is 3, and cannot become 5")
	}
}
