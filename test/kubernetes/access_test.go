// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package kubernetes

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

// outsideHost leads to the first machine.
const outsideHost = "kafka.example.test"

const issueCertificate = `
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=gregor-%[1]s -keyout %[1]s.key -out %[1]s.crt -CA %[2]s.crt -CAkey %[2]s.key \
  -addext basicConstraints=CA:false -addext 'subjectAltName=DNS:%[4]s'
kubectl create secret generic gregor-%[1]s --from-file=tls.key=%[1]s.key --from-file=tls.crt=%[1]s.crt --from-file=ca.crt=%[3]s \
  --dry-run=client -o yaml | kubectl replace -f -`

// issue replaces the Secret of the nodes or of the clients. The files of the CA are named after signer, and trusted becomes ca.crt.
func (r *release) issue(t *testing.T, kind, signer, trusted string) {
	names := []string{r.host("*.gregor"), r.host("*.gregor-controller")}
	if kind == "clients" {
		names = []string{r.host("*.gregor"), r.host("gregor-bootstrap"), outsideHost}
	}
	r.run(t, fmt.Sprintf(issueCertificate, kind, signer, trusted, strings.Join(names, ",DNS:")))
}

func (r *release) trusting(file string) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(fileText(r.dir + "/" + file)))
	return &tls.Config{RootCAs: roots}
}

func TestCertificates(t *testing.T) {
	r := newParallelRelease(t)
	r.install(t, "--set=apply.schedule=@yearly,services.registry=true,services.console=true")
	podsRun := r.keeps(t, brokerPods...)
	r.run(t, `for kind in nodes clients; do
		openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=Next CA of $kind" -keyout $kind-new.key -out $kind-new.crt
		cp $kind-ca.crt $kind-old.crt; cp $kind-ca.key $kind-old.key; cat $kind-old.crt $kind-new.crt >$kind-both.crt
	done`)

	// Each step also renews the certificates, by which the test sees that the step has reached a pod.
	for _, s := range []struct{ name, signer, trusted string }{
		{"the new CA is added", "old", "both"}, {"the certificates are replaced", "new", "both"}, {"the old CA is removed", "new", "new"},
	} {
		r.step(t, s.name, func(t *testing.T) {
			ports := map[string][]int{"nodes": {9093, 9094}, "clients": {9092, 9644, 9645, 8081}}
			for kind := range ports {
				r.issue(t, kind, kind+"-"+s.signer, kind+"-"+s.trusted+".crt")
			}
			for kind := range ports {
				r.awaitCertificate(t, kind, s.signer, s.trusted, ports[kind])
			}
			r.run(t, "cp clients-"+s.trusted+".crt clients-ca.crt")
			r.startClients(t)
		})
	}
	podsRun()
	if testing.Short() {
		return
	}

	r.step(t, "a restart with the new CAs", func(t *testing.T) { r.restartWithin(t, "gregor-1") })
	r.step(t, "a new password", func(t *testing.T) {
		r.run(t, `kubectl patch secret billing -p '{"stringData": {"password": "the-second-password"}}'`)
		r.stopClients()
		r.run(t, "kubectl create job now --from=cronjob/gregor-apply; kubectl wait --for=condition=complete --timeout=3m job/now")
		r.startClients(t)
	})
}

func (r *release) awaitCertificate(t *testing.T, kind, signer, trusted string, ports []int) {
	t.Helper()
	want := assert.Must(tls.LoadX509KeyPair(r.dir+"/"+kind+".crt", r.dir+"/"+kind+".key")).Leaf
	for _, pod := range brokerPods {
		for _, port := range ports {
			address := fmt.Sprint(r.host(pod+".gregor"), ":", port)
			eventually(t, "the new certificate at "+address, func() error {
				conn, err := tls.Dial("tcp", address, r.trusting(kind+"-"+signer+".crt"))
				if err != nil {
					return err
				}
				defer conn.Close()

				if !conn.ConnectionState().PeerCertificates[0].Equal(want) {
					return errors.New("the old one is in use")
				}
				return nil
			})
		}
		r.run(t, fmt.Sprintf("kubectl exec %s -- cat /etc/gregor/trust/%s/ca.crt | cmp - %[2]s-%s.crt", pod, kind, trusted))
	}
}

const servicesValues = `
services: {registry: true, gateway: true, connect: true, console: true}
outside:
  address: "kafka.example.test:{30000+id}"
  bootstrapAddress: kafka.example.test:30100
  services: {type: NodePort}
auth: {superUsers: ["User:admin"], mechanisms: [SCRAM-SHA-512, OAUTHBEARER]}
extraVolumes: [{name: keys, secret: {secretName: keys}}]
extraVolumeMounts: [{name: keys, mountPath: /keys}]
config:
  sasl.oauthbearer.jwks.endpoint.url: file:///keys/jwks
  sasl.oauthbearer.expected.issuer: test
  sasl.oauthbearer.expected.audience: kafka
`

const oauthLogin = `security.protocol=SASL_SSL
ssl.truststore.location=clients-ca.crt
sasl.mechanism=OAUTHBEARER
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
sasl.oauthbearer.token.endpoint.url=file://%s/token
`

// TestServices has its clients outside Kubernetes, where they reach only the ports of a machine.
func TestServices(t *testing.T) {
	r := newParallelRelease(t)
	r.issue(t, "clients", "clients-ca", "clients-ca.crt")
	r.issueToken(t)
	r.write(t, "services.yaml", servicesValues)
	r.bootstrap = outsideHost + ":30100"
	r.install(t, "-f services.yaml")
	r.copyProgram(t)

	r.step(t, "clients outside", func(t *testing.T) {
		r.prints(t, "./gregor cluster show --client-config java.properties", outsideHost+":30000", outsideHost+":30002")
		r.restartWithin(t, "gregor-2")
	})
	r.step(t, "OAuth", func(t *testing.T) {
		r.write(t, "oauth.properties", fmt.Sprintf(oauthLogin, r.dir))
		r.prints(t, "./gregor topic list --client-config oauth.properties --brokers "+r.bootstrap, "orders")
	})
	r.step(t, "services and metrics", r.useServices)
}

// issueToken writes a token for the user billing, and gives the brokers the key that has signed it.
func (r *release) issueToken(t *testing.T) {
	encode := base64.RawURLEncoding.EncodeToString
	public, private, err := ed25519.GenerateKey(nil)
	assert.NoError(t, err)
	r.write(t, "jwks", fmt.Sprintf(`{"keys":[{"kid":"1","kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(public)))
	r.run(t, "kubectl create secret generic keys --from-file=jwks")

	now := time.Now().Unix()
	claims := fmt.Appendf(nil, `{"sub":"billing","iss":"test","aud":"kafka","iat":%d,"exp":%d}`, now, now+3600)
	token := encode([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." + encode(claims)
	r.write(t, "token", token+"."+encode(ed25519.Sign(private, []byte(token))))
}

func (r *release) useServices(t *testing.T) {
	const admin, idleConnector = "admin:for-the-services@", `{"connector.class": "FileStreamSink", "topics": "unused"}`
	r.run(t, "echo for-the-services | kubectl exec -i gregor-0 -- gregor user add admin")
	metrics := "metrics:" + r.password(t, "gregor-metrics") + "@"
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: r.trusting("clients-ca.crt")}
	web := &http.Client{Timeout: time.Minute, Transport: transport}

	for _, pod := range brokerPods {
		awaitResponse(t, web, "GET", "https://"+r.host(pod+".gregor")+":9644/metrics", "", "401 ")
		awaitResponse(t, web, "GET", "https://"+metrics+r.host(pod+".gregor")+":9644/metrics", "", "kafka_server_")
	}
	// Writes reach every pod, so that some must be forwarded.
	for _, name := range []string{"gregor-bootstrap", "gregor-0.gregor", "gregor-1.gregor", "gregor-2.gregor"} {
		for _, q := range []struct{ method, login, path, body, want string }{
			{"GET", "", ":9645/console/", "", "200 OK"},
			{"GET", "", ":8082/topics", "", "401 "},
			{"GET", admin, ":8082/topics", "", "orders"},
			{"POST", admin, ":8081/subjects/" + name + "/versions", `{"schema": "\"string\""}`, `"id":1`},
			{"PUT", admin, ":8083/connectors/" + name + "/config", idleConnector, `"tasks"`},
		} {
			awaitResponse(t, web, q.method, "https://"+q.login+r.host(name)+q.path, q.body, q.want)
		}
	}
}

// awaitResponse repeats a request until the status line or the body of its response has a text.
func awaitResponse(t *testing.T, web *http.Client, method, url, body, want string) {
	t.Helper()
	eventually(t, url, func() error {
		req := assert.Must(http.NewRequest(method, url, strings.NewReader(body)))
		req.Header.Set("Content-Type", "application/json")
		resp, err := web.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()

		content, err := io.ReadAll(resp.Body)
		return errors.Join(err, containsAll(resp.Status+string(content), want))
	})
}
