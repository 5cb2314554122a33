// SPDX-License-Identifier: Apache-2.0

package javaprovider

import (
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// mockAWS answers in memory, so no request leaves the process.
type mockAWS struct{}

func (mockAWS) RoundTrip(r *http.Request) (*http.Response, error) {
	service, _ := strings.CutSuffix(r.URL.Host, ".eu-west-1.amazonaws.com")
	answer := map[string]string{
		`secretsmanager.GetSecretValue{"SecretId":"arn:mm"}`:              `{"SecretString": "{\"user\":\"ann\",\"port\":9}"}`,
		`AmazonSSM.GetParameter{"Name":"/mm/user","WithDecryption":true}`: `{"Parameter": {"Value": "bob"}}`,
	}[r.Header.Get("X-Amz-Target")+string(assert.Must(io.ReadAll(r.Body)))]

	w := httptest.NewRecorder()
	if answer == "" || !strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/"+service+"/aws4_request") {
		w.WriteHeader(http.StatusBadRequest)
	}
	fmt.Fprint(w, answer)
	return w.Result(), nil
}

// mockPod starts an API server, and returns the directory of a service account for it.
func mockPod(t *testing.T) string {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := map[string]string{
			"/api/v1/namespaces/own/secrets/mm":      `{"data": {"a.crt": "YQ==", "b.crt": "Yg==", "key": "Yw=="}}`,
			"/api/v1/namespaces/other/configmaps/mm": `{"data": {"topics": "orders"}}`,
		}[r.URL.Path]
		if answer == "" || r.Header.Get("Authorization") != "Bearer t" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, answer)
	}))
	t.Cleanup(server.Close)
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	t.Setenv("KUBERNETES_SERVICE_HOST", host)
	t.Setenv("KUBERNETES_SERVICE_PORT", port)

	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, content := range map[string]string{"ca.crt": string(ca), "namespace": "own", "token": "t\n"} {
		assert.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

func TestFetch(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	stores := Stores{AWS: &http.Client{Transport: mockAWS{}}, Account: mockPod(t)}
	const (
		secrets = "io.strimzi.kafka.KubernetesSecretConfigProvider"
		manager = "com.amazonaws.kafka.config.providers.SecretsManagerConfigProvider"
	)
	for _, c := range []struct{ class, value, want string }{
		{secrets, "${p:mm:key}", "c"},
		{secrets, "${p:own/mm:*.crt}", "a\nb"},
		{secrets, "${p:mm:typo}", "error: no such key"},
		{secrets, "${p:other/mm:key}", "error: 403"},
		{"io.strimzi.kafka.KubernetesConfigMapConfigProvider", "${p:other/mm:topics}", "orders"},
		{manager, "${p:arn%3Amm:user?ttl=5}:${p:arn%3Amm:port}", "ann:9"},
		{manager, "${p:arn%3Amm}", `{"user":"ann","port":9}`},
		{manager, "${p:arn%3Amm:typo}", "error: with this key"},
		{manager, "${p:typo:user}", "error: 400"},
		{"com.amazonaws.kafka.config.providers.SsmParamStoreConfigProvider", "${p::/mm/user}", "bob"},
		{"com.example.Own", "${p:a:b}", "error: not built in"},
	} {
		got, err := stores.Fetch(t.Context(), map[string]string{
			"config.providers": "p", "config.providers.p.class": c.class, "config.providers.p.param.region": "eu-west-1", "x": c.value,
		})
		if err == nil {
			assert.Equal(t, "the value to store", got["x"], c.value)
			err = config.ResolveProviders(got)
		}
		assert.Result(t, c.value, got["x"], err, c.want)
	}
}
