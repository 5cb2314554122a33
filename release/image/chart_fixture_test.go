// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// releasedVariable names the program of the last release.
const releasedVariable = "CHART_RELEASED_GREGOR"

const (
	clientConfig    = "--client-config=/tmp/client.properties"
	adminConfig     = "--client-config=/mnt/shared/config/admin.properties"
	insideBootstrap = "gregor-bootstrap.kafka.svc:9092"
	metricsPassword = "for-the-metrics-only"
)

// chartCluster is a Kubernetes cluster for one release named gregor, with a client beside it.
type chartCluster struct {
	*controlPlane
	*kubelet
	client *container
	values []string // the flags of the last successful helm upgrade
	admin  []string // the flags with which gregor connects inside a pod

	// authorities are the present and the next CA of "nodes" and of "clients".
	authorities  map[string][2]*keyPair
	password     string // of the user billing
	producers    int
	acknowledged []string
}

func newChartCluster(t *testing.T) *chartCluster {
	t.Helper()
	if os.Getenv(controlPlaneVariable) == "" {
		t.Skip(controlPlaneVariable + " is not set; the long form of .ci/suites/chart sets it")
	}

	image := load(t)
	n := newNetwork(t)
	// Otherwise the bridge takes the lowest address of its ports, which come and go.
	ip(t, "link", "set", "br0", "address", "02:00:00:00:00:01")
	c := &chartCluster{controlPlane: startControlPlane(t), client: create(t, n, image, "client")}
	images := map[string]*container{"latest": create(t, n, image, "latest"), "released": create(t, n, image, "released")}
	noError(t, os.WriteFile(images["released"].path("usr/bin/gregor"), []byte(fileText(t, os.Getenv(releasedVariable))), 0o755))
	noError(t, replaceFile(c.client.path("tmp/client.properties"), "bootstrap.servers=gregor-bootstrap.kafka.svc:9092\n"))
	c.kubelet = startKubelet(t, c.controlPlane, n, images, c.client)
	return c
}

// installSecured makes the Secrets of the example secure.yaml, and installs that.
func installSecured(t *testing.T, flags ...string) *chartCluster {
	t.Helper()
	c := newChartCluster(t)
	c.admin = []string{adminConfig}
	c.authorities = map[string][2]*keyPair{}
	for _, kind := range []string{"nodes", "clients"} {
		ca := certify(t, nil, kind)
		c.authorities[kind] = [2]*keyPair{ca, certify(t, nil, "next of "+kind)}
		c.issue(t, kind, ca, ca.cert, "dropped.example.test")
	}
	c.putSecret(t, "gregor-metrics", volumeFiles{"password": metricsPassword})
	c.setPassword(t, "the-first-password")

	c.upgrade(t, append([]string{exampleValues("secure"), "--values=testdata/chart-cluster.yaml"}, flags...)...)
	return c
}

func (c *chartCluster) putSecret(t *testing.T, name string, files volumeFiles) {
	t.Helper()
	data, err := json.Marshal(files)
	noError(t, err)
	c.apply(t, fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s}, stringData: %s}", name, data))
}

func (c *chartCluster) issue(t *testing.T, kind string, ca *keyPair, trusted string, more ...string) *keyPair {
	t.Helper()
	hosts := map[string][]string{
		"nodes":   {"*.gregor.kafka.svc", "*.gregor-controller.kafka.svc"},
		"clients": {"*.gregor.kafka.svc", "gregor-bootstrap.kafka.svc", outsideHost},
	}
	pair := certify(t, ca, "gregor-"+kind, append(hosts[kind], more...)...)
	c.putSecret(t, "gregor-"+kind, volumeFiles{"tls.crt": pair.cert, "tls.key": pair.key, "ca.crt": trusted})
	return pair
}

const securedClient = `bootstrap.servers=gregor-bootstrap.kafka.svc:9092
security.protocol=SASL_SSL
ssl.truststore.location=/tmp/ca.crt
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="billing" password=%q;
`

// setPassword changes the Secret and the client.
func (c *chartCluster) setPassword(t *testing.T, password string) {
	t.Helper()
	c.password = password
	c.putSecret(t, "billing", volumeFiles{"password": password})
	cas := c.authorities["clients"]
	noError(t, replaceFile(c.client.path("tmp/ca.crt"), cas[0].cert+cas[1].cert))
	noError(t, replaceFile(c.client.path("tmp/client.properties"), fmt.Sprintf(securedClient, password)))
}

// tryUpgrade adds flags to those of the release for one attempt. It waits for the Jobs, but not for the pods.
func (c *chartCluster) tryUpgrade(flags ...string) error {
	_, err := c.run("", "helm", slices.Concat([]string{"upgrade", "--install", "gregor", chartDir, "--timeout=3m"}, c.values, flags)...)
	return err
}

func (c *chartCluster) upgrade(t *testing.T, flags ...string) {
	t.Helper()
	noError(t, c.tryUpgrade(append(flags, "--wait")...))
	c.values = append(c.values, flags...)
	c.awaitHealthy(t)
}

// refusesUpgrade checks that the Job stops an upgrade before anything changes.
func (c *chartCluster) refusesUpgrade(t *testing.T, reason string, flags ...string) {
	t.Helper()
	const generations = "get statefulsets -o jsonpath={..generation}"
	before := c.kubectl(t, generations)
	failsWith(t, c.tryUpgrade(flags...), "pre-upgrade hooks failed")
	noError(t, containsAll(c.jobLog("gregor-prepare"), reason))
	if after := c.kubectl(t, generations); after != before {
		t.Fatalf("the refused upgrade has changed the generation from %s to %s", before, after)
	}
}

func (c *chartCluster) helm(t *testing.T, line string) {
	t.Helper()
	_, err := c.run("", "helm", strings.Fields(line)...)
	noError(t, err)
}

// jobLog is the output of the latest run of a Job.
func (c *chartCluster) jobLog(job string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var latest *kubePod
	for _, p := range c.pods {
		if p.Labels["job-name"] == job && (latest == nil || latest.CreationTimestamp.Before(&p.CreationTimestamp)) {
			latest = p
		}
	}
	return latest.said()
}

// gregor runs a command as kubectl exec in the first pod would.
func (c *chartCluster) gregor(line string) (string, error) {
	return c.pod("gregor-0").main.Load().run("", append(strings.Fields("gregor "+line), c.admin...)...)
}

func (c *chartCluster) mustGregor(t *testing.T, line string) string {
	t.Helper()
	out, err := c.gregor(line)
	noError(t, err)
	return out
}

// awaitHealthy waits until all pods are current and ready, and the cluster is healthy.
func (c *chartCluster) awaitHealthy(t *testing.T) {
	t.Helper()
	eventually(t, "a healthy cluster", func() error {
		var sets appsv1.StatefulSetList
		var pods corev1.PodList
		noError(t, c.call(http.MethodGet, "/apis/apps/v1/namespaces/kafka/statefulsets", "", &sets))
		noError(t, c.call(http.MethodGet, inNamespace+"pods", "", &pods))
		for _, set := range sets.Items {
			s, want := set.Status, *set.Spec.Replicas
			if s.ObservedGeneration != set.Generation || s.Replicas != want || s.UpdatedReplicas != want || s.ReadyReplicas != want {
				return fmt.Errorf("%s has the status %+v", set.Name, s)
			}
		}
		if slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil }) {
			return errors.New("a pod is stopping")
		}

		if out, err := c.gregor("cluster status --check"); err != nil {
			return fmt.Errorf("%w%s", err, out)
		}
		return nil
	})
}

func (c *chartCluster) awaitLog(t *testing.T, pod, words string) {
	t.Helper()
	eventually(t, "the log of "+pod, func() error { return containsAll(c.pod(pod).said(), words) })
}

// awaitBrokers waits until just these brokers are registered, all have replicas, and none moves. Racks must be zones.
func (c *chartCluster) awaitBrokers(t *testing.T, want int) {
	t.Helper()
	eventually(t, fmt.Sprint(want, " brokers with replicas"), func() error {
		var status struct {
			Partitions struct{ Moving int }
			Brokers    []struct {
				ID, Replicas int
				Rack, State  string
			}
		}
		noError(t, json.Unmarshal([]byte(c.mustGregor(t, "cluster status --json")), &status))

		settled := len(status.Brokers) == want && status.Partitions.Moving == 0
		racks := map[string]bool{}
		for _, b := range status.Brokers {
			racks[b.Rack] = true
			settled = settled && b.State == "up" && b.Replicas > 0 && b.Rack == c.zone(fmt.Sprint("gregor-", b.ID))
		}
		if !settled || len(racks) != 3 {
			return fmt.Errorf("the status is %+v", status)
		}
		return nil
	})
}

func (c *chartCluster) zone(pod string) string { return zoneOf(c.pod(pod).Spec.NodeName) }

// keeps returns a check that pods have been neither replaced nor restarted since.
func (c *chartCluster) keeps(t *testing.T, pods ...string) (check func()) {
	before := map[string]*container{}
	for _, name := range pods {
		before[name] = c.pod(name).main.Load()
	}
	return func() {
		t.Helper()
		for name, running := range before {
			if p := c.pod(name); p.main.Load() != running || !p.ready.Load() {
				t.Errorf("%s was stopped", name)
			}
		}
	}
}

// step runs a case under a producer with acks=all. No record may fail, and all that were ever acknowledged must be there once.
func (c *chartCluster) step(t *testing.T, name string, act func(*testing.T)) {
	passed := t.Run(name, func(t *testing.T) {
		stop := c.startProducer(t)
		c.awaitRecords(t)
		act(t)
		c.awaitHealthy(t)
		c.awaitRecords(t)
		stop()
		c.checkRecords(t)
	})
	if !passed {
		t.FailNow()
	}
}

func (c *chartCluster) startProducer(t *testing.T) (stop func()) {
	t.Helper()
	c.producers++
	log, err := os.Create(c.client.path("tmp/produced"))
	noError(t, err)
	defer log.Close()

	// Every second producer comes from outside, where that is possible.
	bootstrap := outsideHost + ":30100"
	if len(c.seen.Load().readyEndpoints("gregor-outside")) == 0 || c.producers%2 == 1 {
		bootstrap = insideBootstrap
	}
	patient := fileText(t, c.client.path("tmp/client.properties")) + "enable.idempotence=true\nretries=1000000\ndelivery.timeout.ms=300000\n"
	noError(t, replaceFile(c.client.path("tmp/producer.properties"), strings.Replace(patient, insideBootstrap, bootstrap, 1)))
	cmd := c.client.command("gregor", "kafka-verifiable-producer", "--topic=orders", "--acks=-1", "--throughput=20", "--repeating-keys=100",
		fmt.Sprint("--value-prefix=", c.producers), "--bootstrap-server="+bootstrap, "--command-config=/tmp/producer.properties")
	cmd.Stdout, cmd.Stderr = log, c.client.log
	noError(t, cmd.Start())
	t.Cleanup(func() { cmd.Process.Kill() })

	return func() {
		noError(t, cmd.Process.Signal(syscall.SIGTERM))
		cmd.Wait() // Its events say how it went.
		c.acknowledged = append(c.acknowledged, c.produced(t)...)
	}
}

// produced returns the values that were acknowledged to the current producer.
func (c *chartCluster) produced(t *testing.T) (values []string) {
	t.Helper()
	for line := range strings.Lines(fileText(t, c.client.path("tmp/produced"))) {
		var event struct{ Name, Value string }
		json.Unmarshal([]byte(line), &event) // The last line may be incomplete.
		switch event.Name {
		case "producer_send_success":
			values = append(values, event.Value)
		case "producer_send_error":
			t.Fatal("a record has failed:", line)
		}
	}
	return values
}

// awaitRecords waits until the producer gets further acknowledgements.
func (c *chartCluster) awaitRecords(t *testing.T) {
	t.Helper()
	want := len(c.produced(t)) + 20
	eventually(t, "the producer", func() error {
		if got := len(c.produced(t)); got < want {
			return fmt.Errorf("%d records are acknowledged, want %d", got, want)
		}
		return nil
	})
}

func (c *chartCluster) checkRecords(t *testing.T, flags ...string) {
	t.Helper()
	copies := map[string]int{}
	for _, word := range strings.Fields(c.client.must(t, "", append([]string{"gregor", "consume", "orders", clientConfig}, flags...)...)) {
		copies[word]++
	}

	for _, value := range c.acknowledged {
		if copies[value] != 1 {
			t.Fatalf("the acknowledged record %s is there %d times", value, copies[value])
		}
	}
	t.Logf("all %d acknowledged records are there once", len(c.acknowledged))
}
