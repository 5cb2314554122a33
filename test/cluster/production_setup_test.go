// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/await"
	"gregor/internal/testing/everynode"
	"gregor/internal/testing/process"
)

const (
	brokersPort  = "9094"
	registryPort = "8081"
	gatewayPort  = "8082"
	connectPort  = "8083"
	metricsPort  = "9644"
	consolePort  = "9645"

	// password is that of the users admin and app, and of the metrics.
	password        = "password-of-this-test"
	certificateLife = 90 * 24 * time.Hour
)

// production is a cluster as the production checklist has it: three nodes with TLS, SCRAM, ACLs, all services, tiered
// storage and backups, with applications and monitoring. Only intervals of background work and numbers of partitions
// are smaller; the timeouts that detect failures are the defaults.
type production struct {
	*cluster
	dir       string // for the files that belong to no node
	authority *certstest.Authority
	web       *http.Client
	disks     []*disk
	logs      []*logPipe
	store     *objectStore
	probes    *probes
	witnesses []*witness
	// produceLimit is the longest time in which the running producer counts as served.
	produceLimit time.Duration
}

// startProduction returns a cluster that is healthy. changes are made before its nodes start.
func startProduction(t *testing.T, changes ...func(*production)) *production {
	p := &production{cluster: newCluster(t, 3), dir: t.TempDir(), authority: certstest.New(t, "authority"), produceLimit: time.Second}
	p.store = startObjectStore(t, p.lab.testAddr())
	p.prepareClients()
	p.settings = p.sharedSettings()
	for _, n := range p.nodes {
		p.disks = append(p.disks, newDisk(n))
		p.logs = append(p.logs, newLogPipe(n))
		p.issueCertificate(n, certificateLife)
		n.settings = p.nodeSettings(n)
	}
	for _, change := range changes {
		change(p)
	}

	for _, n := range p.nodes {
		n.start()
	}
	t.Cleanup(p.saveEvidence) // It runs before the nodes are stopped.
	process.SetUp(t, p.prepareApplication)

	p.probes = startProbes(p)
	p.witnesses = startWitnesses(p)
	p.awaitHealth("at the start")
	return p
}

func (p *production) prepareApplication() {
	p.addUser("admin")
	p.addUser("app")
	p.awaitBrokers(len(p.nodes))
	p.run("acl add app all --topic app-* --group app-* --transactional-id app-*")
	p.awaitACLs("app", 3)

	p.run("topic create -p 3 " + ordersTopic + " " + paymentsTopic)
	p.run("topic create -p 3 -c remote.storage.enable=true -c local.retention.ms=1000 -c segment.ms=2000 " + archiveTopic)
	p.startConnector()
}

func (p *production) sharedSettings() []string {
	return []string{
		"gregor.log.level=info", "default.replication.factor=3", "min.insync.replicas=2", "auto.create.topics.enable=false",
		"transaction.state.log.num.partitions=3", "connect.offset.storage.partitions=3",

		"listener.security.protocol.map=CLIENTS:SASL_SSL,BROKERS:SSL,CONTROLLER:SSL", "inter.broker.listener.name=BROKERS",
		"listener.name.brokers.ssl.client.auth=required", "listener.name.controller.ssl.client.auth=required",
		"ssl.keystore.type=PEM", "ssl.truststore.type=PEM", "ssl.truststore.location=" + p.path("ca.pem"),
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "super.users=User:admin;User:CN=node",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"gregor.http.password=" + password, "gregor.http.pprof.enable=true",

		"registry.enable=true", "gateway.enable=true", "connect.enable=true",

		"remote.log.storage.system.enable=true", "remote.log.manager.task.interval.ms=1000", "log.retention.check.interval.ms=1000",
		"gregor.tier.url=s3://" + bucket + "/gregor", "gregor.tier.store.url=" + p.store.url, "gregor.tier.s3.region=us-east-1",
		"gregor.tier.aws.access.key.id=gregor", "gregor.tier.aws.secret.access.key=" + password,
		"gregor.backup.enable=true", "gregor.backup.interval.ms=10000",
	}
}

func (p *production) nodeSettings(n *node) []string {
	settings := []string{
		fmt.Sprintf("listeners=CLIENTS://%[1]s:9092,CONTROLLER://%[1]s:9093,BROKERS://%[1]s:%[2]s", p.lab.addr(n.id), brokersPort),
		fmt.Sprintf("broker.rack=zone-%d", n.id), "ssl.keystore.location=" + n.keyStore(),
		"gregor.http.listener=" + n.url(metricsPort), "gregor.console.listeners=" + n.url(consolePort),
		"registry.listeners=" + n.url(registryPort), "gateway.listeners=" + n.url(gatewayPort), "connect.listeners=" + n.url(connectPort),
	}
	if n.id == 3 {
		settings = append(settings, "metadata.log.dir="+filepath.Join(n.dir, "metadata"))
	}
	return settings
}

func (n *node) url(port string) string { return "https://" + n.c.lab.addr(n.id) + ":" + port }
func (n *node) keyStore() string       { return filepath.Join(n.dir, "node.pem") }

func (p *production) path(name string) string { return filepath.Join(p.dir, name) }

func (p *production) writeFile(path string, lines ...string) {
	p.t.Helper()
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

func (p *production) issueCertificate(n *node, life time.Duration) {
	certificate, key := p.authority.Issue(p.t, "node", func(c *x509.Certificate) {
		c.IPAddresses = []net.IP{net.ParseIP(p.lab.addr(n.id))}
		c.NotAfter = time.Now().Add(life)
	})
	p.writeFile(n.keyStore(), key, certificate)
}

func (p *production) prepareClients() {
	p.writeFile(p.path("ca.pem"), p.authority.PEM)
	trust := "ssl.truststore.type=PEM\nssl.truststore.location=" + p.path("ca.pem")
	p.writeFile(p.path("node.properties"), trust, "security.protocol=SSL", "ssl.keystore.type=PEM",
		"ssl.keystore.location="+p.nodes[0].keyStore())
	p.writeFile(p.path("admin.properties"), trust, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512",
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="`+password+`";`)
	p.loginFlags = []string{"--client-config", p.path("admin.properties")}
	p.login = p.loginAs("admin")

	cookies, _ := cookiejar.New(nil) // It cannot fail without options.
	p.web = &http.Client{Jar: cookies, Transport: &http.Transport{TLSClientConfig: p.trust()}}
	p.t.Cleanup(p.web.CloseIdleConnections)
}

func (p *production) trust() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.authority.PEM))
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

func (p *production) loginAs(user string) []kgo.Opt {
	return []kgo.Opt{kgo.DialTLSConfig(p.trust()), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())}
}

// addUser logs in with a node's certificate, because a new cluster has no user. It returns when all nodes know the user.
func (p *production) addUser(name string) {
	broker := p.lab.addr(1) + ":" + brokersPort
	err := await.Success(recoveryTime, func() error {
		if err := await.Listener(recoveryTime, p.lab.addr(1)+":"+consolePort); err != nil {
			return err
		}
		cmd := exec.Command(gregor, "user", "add", name, "-b", broker, "--client-config", p.path("node.properties"))
		cmd.Stdin = strings.NewReader(password + "\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	if err != nil {
		p.t.Fatalf("add the user %s: %v", name, err)
	}

	admin := p.client()
	defer admin.Close()
	everynode.AwaitUser(p.t, admin, name)
}

// awaitACLs returns when all nodes know so many entries of a user.
func (p *production) awaitACLs(user string, entries int) {
	admin := p.client()
	defer admin.Close()
	everynode.AwaitACLs(p.t, admin, "User:"+user, entries)
}

// startConnector makes the workers form their group, which they do only once there is work.
func (p *production) startConnector() {
	config := fmt.Sprintf(`{"connector.class":"FileStreamSink","topics":%q,"file":%q,"value.converter":%q}`,
		ordersTopic, p.path("orders.txt"), "org.apache.kafka.connect.storage.StringConverter")
	err := await.Success(recoveryTime, func() error {
		ctx, cancel := context.WithTimeout(p.t.Context(), reactionTime)
		defer cancel()
		_, err := p.call(ctx, http.MethodPut, p.nodes[0].url(connectPort)+"/connectors/copy/config", config)
		return err
	})
	if err != nil {
		p.t.Fatalf("create a connector: %v", err)
	}
}

// call sends JSON as the user admin or that of the metrics, and returns the body of a successful response.
func (p *production) call(ctx context.Context, method, url, body string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.SetBasicAuth("admin", password)
	if request.URL.Port() == metricsPort {
		request.SetBasicAuth("metrics", password)
	}

	response, err := p.web.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s: %s: %s", url, response.Status, bytes.TrimSpace(content))
	}
	return content, err
}

// repeat calls step on a goroutine, with a pause after each call, until stop is called or the test ends.
func repeat(t testing.TB, pause time.Duration, step func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			step(ctx)
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
		}
	})

	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// checkFeaturesWereUsed keeps the set-up from passing with features that do nothing.
func (p *production) checkFeaturesWereUsed() {
	if p.store.rangeReads.Load() == 0 {
		p.t.Error("no probe has read records from the store")
	}

	if copied, err := os.ReadFile(p.path("orders.txt")); len(copied) == 0 {
		p.t.Errorf("the connector has copied nothing: %v", err)
	}

	var point struct{ Number int }
	if err := json.Unmarshal(p.run("backup now --json"), &point); err != nil || point.Number < 2 {
		p.t.Errorf("a new backup point has the number %d, want one after the scheduled points: %v", point.Number, err)
	}
	p.run("backup verify --read")
}
