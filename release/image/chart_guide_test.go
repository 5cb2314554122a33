// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// installByTheGuide runs the guide's commands for the Secrets, and installs the example that it names.
func installByTheGuide(t *testing.T) *chartCluster {
	c := newChartCluster(t)
	_, script, _ := strings.Cut(fileText(t, "../../docs/guide/kubernetes.md"), "kubectl create namespace kafka\n")
	script, _, _ = strings.Cut(script, "```")
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = t.TempDir()
	cmd.Env = c.command("kubectl").Env
	cmd.Env = append(cmd.Env, "PATH="+os.Getenv(controlPlaneVariable)+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	c.admin = []string{adminConfig}
	c.upgrade(t, exampleValues("secure"), "--set=image.tag=latest")
	noError(t, replaceFile(c.client.path("tmp/ca.crt"), fileText(t, filepath.Join(cmd.Dir, "clients-ca.crt"))))
	noError(t, replaceFile(c.client.path("tmp/client.properties"), fmt.Sprintf(securedClient, c.seen.Load().secret("billing")["password"])))
	return c
}

const oauthValues = `{"auth": {"mechanisms": ["SCRAM-SHA-512", "OAUTHBEARER"]},
"extraVolumes": [{"name": "keys", "secret": {"secretName": "keys"}}], "extraVolumeMounts": [{"name": "keys", "mountPath": "/keys"}],
"config": {"sasl.oauthbearer.jwks.endpoint.url": "file:///keys/jwks",
"sasl.oauthbearer.expected.issuer": "test", "sasl.oauthbearer.expected.audience": "kafka"}}`

const oauthClient = `bootstrap.servers=gregor-bootstrap.kafka.svc:9092
security.protocol=SASL_SSL
ssl.truststore.location=/tmp/ca.crt
sasl.mechanism=OAUTHBEARER
sasl.oauthbearer.token.endpoint.url=file:///tmp/token
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
`

// switchToOAuth adds the mechanism, and gives the client a token in place of its password.
func (c *chartCluster) switchToOAuth(t *testing.T) {
	encode := base64.RawURLEncoding.EncodeToString
	public, private, err := ed25519.GenerateKey(nil)
	noError(t, err)
	c.putSecret(t, "keys", volumeFiles{"jwks": fmt.Sprintf(`{"keys":[{"kid":"1","kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(public))})
	c.upgrade(t, "--set-json="+oauthValues)

	now := time.Now().Unix()
	claims := fmt.Appendf(nil, `{"sub":"billing","iss":"test","aud":"kafka","iat":%d,"exp":%d}`, now, now+3600)
	token := encode([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." + encode(claims)
	noError(t, replaceFile(c.client.path("tmp/token"), token+"."+encode(ed25519.Sign(private, []byte(token)))))
	noError(t, replaceFile(c.client.path("tmp/client.properties"), oauthClient))
}
