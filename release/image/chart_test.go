// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func setConfig(name, value string) string {
	return "--set=config." + strings.ReplaceAll(name, ".", `\.`) + "=" + value
}

func TestChartUpdates(t *testing.T) {
	c := installSecured(t)
	c.step(t, "installed", func(t *testing.T) {
		c.awaitBrokers(t, 3)
		_, err := c.client.run("", "gregor", "topic", "create", "other", clientConfig)
		failsWith(t, err, "authoriz")
		c.refusesUpgrade(t, "voters is fixed", "--set=voters=1")
	})
	c.step(t, "update", func(t *testing.T) {
		c.upgrade(t, setConfig("log.retention.hours", "4711"))
		noError(t, containsAll(c.mustGregor(t, "config show broker:0 --all"), "4711"))
	})
	c.step(t, "update with a pod down", c.updateWithPodDown)
	c.step(t, "a bad setting and back", func(t *testing.T) {
		defer c.keeps(t, "gregor-0", "gregor-1")()
		if c.tryUpgrade(setConfig("num.partitions", "many"), "--wait", "--timeout=30s") == nil {
			t.Fatal("the upgrade has succeeded")
		}
		c.awaitLog(t, "gregor-2", "num.partitions")
		c.awaitRecords(t)

		c.helm(t, "rollback gregor 3 --wait")
	})
}

func (c *chartCluster) updateWithPodDown(t *testing.T) {
	othersRun := c.keeps(t, "gregor-1", "gregor-2")
	c.loseZone(c.zone("gregor-0"))
	c.refusesUpgrade(t, "is not healthy", setConfig("log.retention.hours", "1"))
	eviction := "{apiVersion: policy/v1, kind: Eviction, metadata: {name: gregor-1}}"
	failsWith(t, c.call(http.MethodPost, inNamespace+"pods/gregor-1/eviction", eviction, nil), "disruption budget")

	c.kubectl(t, "rollout restart statefulset/gregor")
	c.awaitLog(t, "gregor-2", "would lose their majority")
	c.awaitRecords(t)
	othersRun()
	c.loseZone("")
}

func TestChartSecrets(t *testing.T) {
	c := installSecured(t, "--set=services.registry=true,services.gateway=true,services.connect=true,services.console=true")
	c.step(t, "apply twice", func(t *testing.T) {
		defer c.keeps(t, "gregor-0", "gregor-1", "gregor-2")()
		noError(t, containsAll(c.jobLog("gregor-apply"), "orders", "billing"))
		c.upgrade(t)
		if log := c.jobLog("gregor-apply"); strings.Contains(log, "orders") || strings.Contains(log, "billing") {
			t.Errorf("the second run has changed something:\n%s", log)
		}
	})
	c.step(t, "an outside client", func(t *testing.T) {
		const outside = "--brokers=" + outsideHost + ":30100"
		noError(t, containsAll(c.client.must(t, "", "gregor", "cluster", "show", clientConfig, outside), outsideHost+":30002"))
		c.checkRecords(t, outside)
	})
	c.step(t, "services and metrics", c.useServices)
	c.step(t, "renew the certificates and the CAs", c.renewAuthorities)

	c.setPassword(t, "the-second-password")
	c.kubectl(t, "create job now --from=cronjob/gregor-apply")
	c.kubectl(t, "wait --for=condition=complete --timeout=3m job/now")
	c.step(t, "restart with the new CAs and password", func(t *testing.T) { c.kubectl(t, "delete pod gregor-1") })
}

func (c *chartCluster) useServices(t *testing.T) {
	c.pod("gregor-0").main.Load().must(t, c.password, append([]string{"gregor", "user", "add", "admin"}, c.admin...)...)
	admin := "admin:" + c.password + "@"
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: c.authorities["clients"][0].pool(), ServerName: "metrics.gregor.kafka.svc"},
	}}

	// Writes reach every pod, so that some must be forwarded.
	for _, pod := range []string{"gregor-0", "gregor-1", "gregor-2"} {
		for _, r := range []struct{ method, login, path, body, want string }{
			{"GET", "", ":9644/metrics", "", "401 "},
			{"GET", "metrics:" + metricsPassword + "@", ":9644/metrics", "", "kafka_server_"},
			{"GET", "", ":9645/console/", "", "200 OK"},
			{"GET", "", ":8082/topics", "", "401 "},
			{"GET", admin, ":8082/topics", "", "orders"},
			{"POST", admin, ":8081/subjects/" + pod + "/versions", `{"schema": "\"string\""}`, `"id":1`},
			{"PUT", admin, ":8083/connectors/" + pod + "/config", idleConnector, `"tasks"`},
		} {
			eventually(t, pod+r.path, func() error {
				req, err := http.NewRequest(r.method, "https://"+r.login+c.pod(pod).address+r.path, strings.NewReader(r.body))
				noError(t, err)
				req.Header.Set("Content-Type", "application/json")
				resp, err := client.Do(req)
				if err != nil {
					return err
				}
				defer resp.Body.Close()

				body, err := io.ReadAll(resp.Body)
				return errors.Join(err, containsAll(resp.Status+string(body), r.want))
			})
		}
	}
}

const idleConnector = `{"connector.class": "FileStreamSink", "topics": "unused"}`

// renewAuthorities follows the guide. The first renewal also drops a name.
func (c *chartCluster) renewAuthorities(t *testing.T) {
	pods := []string{"gregor-0", "gregor-1", "gregor-2"}
	defer c.keeps(t, pods...)()
	ports := map[string][]int{"nodes": {9093, 9094}, "clients": {9092, 9095, 9644, 9645, 8081}}

	for _, stage := range []struct{ signer, firstTrusted int }{{0, 0}, {1, 0}, {1, 1}} {
		issued := map[string]*keyPair{}
		for kind, cas := range c.authorities {
			issued[kind] = c.issue(t, kind, cas[stage.signer], cas[stage.firstTrusted].cert+cas[1].cert)
		}
		for kind, pair := range issued {
			for _, pod := range pods {
				for _, port := range ports[kind] {
					awaitCertificate(t, fmt.Sprint(c.pod(pod).address, ":", port), c.authorities[kind][stage.signer], pair)
				}
			}
		}
	}
}

func awaitCertificate(t *testing.T, address string, ca, want *keyPair) {
	t.Helper()
	eventually(t, "the new certificate at "+address, func() error {
		conn, err := tls.Dial("tcp", address, &tls.Config{RootCAs: ca.pool(), ServerName: "any.gregor.kafka.svc"})
		if err != nil {
			return err
		}
		defer conn.Close()

		if !conn.ConnectionState().PeerCertificates[0].Equal(want.parsed) {
			return errors.New("the old one is in use")
		}
		return nil
	})
}

func TestChartScaling(t *testing.T) {
	c := installSecured(t, "--set=updates.admissionPolicy=true")
	votersRun := c.keeps(t, "gregor-0", "gregor-1", "gregor-2")
	scale := func(replicas int) func(*testing.T) {
		return func(t *testing.T) {
			c.upgrade(t, fmt.Sprint("--set=replicas=", replicas))
			c.awaitBrokers(t, replicas)
		}
	}

	c.step(t, "3 to 5", scale(5))
	c.step(t, "refusals", func(t *testing.T) {
		for _, line := range []string{"scale statefulset/gregor --replicas=3", `patch statefulset/gregor -p {"spec":{"replicas":3}}`} {
			_, err := c.run("", "kubectl", strings.Fields(line)...)
			failsWith(t, err, "Change replicas with helm upgrade")
		}

		c.mustGregor(t, "topic create wide -r 4")
		c.refusesUpgrade(t, "cannot leave broker", "--set=replicas=3,updates.skipCheck=true")
		c.mustGregor(t, "topic delete wide")
		c.awaitBrokers(t, 5)
	})
	c.step(t, "a drain that times out", func(t *testing.T) {
		c.mustGregor(t, "topic create bulk -p 6")
		bulk := strings.Repeat(strings.Repeat("x", 1000)+"\n", 30000)
		c.pod("gregor-0").main.Load().must(t, bulk, append([]string{"gregor", "produce", "bulk"}, c.admin...)...)
		c.mustGregor(t, "config set brokers gregor.balance.enable=false")
		c.awaitBrokers(t, 5)

		c.refusesUpgrade(t, "draining brokers 3,4", "--set=replicas=3,updates.drainBytesPerSecond=1000", "--timeout=20s")
		c.mustGregor(t, "config set brokers gregor.balance.enable=true")
	})
	c.step(t, "5 to 3", scale(3))
	c.kubectl(t, "delete pvc data-gregor-4") // One broker returns on its volume, and one on a new one.
	c.step(t, "3 to 5 again", scale(5))
	c.step(t, "roll back to 3", func(t *testing.T) {
		c.helm(t, "rollback gregor --wait")
		c.awaitBrokers(t, 3)
	})
	votersRun()
}

func (c *chartCluster) loseVolumes(t *testing.T, pods ...string) {
	t.Helper()
	c.kubectl(t, "delete pvc --wait=false data-"+strings.Join(pods, " data-"))
	c.kubectl(t, "delete pod --grace-period=1 "+strings.Join(pods, " "))
}

func TestChartLosses(t *testing.T) {
	c := installSecured(t, "--set=updates.stopDelaySeconds=10,updates.admissionPolicy=true")
	c.step(t, "lose a volume", func(t *testing.T) { c.loseVolumes(t, "gregor-0") })
	c.step(t, "lose a zone", func(t *testing.T) { // The majority now depends on the replaced voter.
		c.loseZone(c.zone("gregor-1"))
		c.kubectl(t, "wait --for=jsonpath={.status.readyReplicas}=2 statefulset/gregor")
		c.awaitRecords(t)
		_, err := c.run("", "kubectl", "rollout", "restart", "statefulset/gregor")
		failsWith(t, err, "A pod is not ready")
		c.loseZone("")
	})
	c.step(t, "stop all", func(t *testing.T) {
		c.helm(t, "uninstall gregor")
		c.kubectl(t, "wait --for=delete --timeout=3m pod/gregor-0 pod/gregor-1 pod/gregor-2")
		c.upgrade(t)
	})
	c.step(t, "larger volumes", func(t *testing.T) {
		defer c.keeps(t, "gregor-0", "gregor-1", "gregor-2")()
		c.kubectl(t, `patch pvc data-gregor-0 data-gregor-1 data-gregor-2 -p {"spec":{"resources":{"requests":{"storage":"20Gi"}}}}`)
		c.kubectl(t, "delete statefulset gregor --cascade=orphan")
		c.upgrade(t, "--set=storage.size=20Gi")
	})

	t.Run("two lost voters found no empty cluster", func(t *testing.T) {
		c.loseZone(c.zone("gregor-2"))
		c.loseVolumes(t, "gregor-0", "gregor-1")
		c.kubectl(t, "wait --for=create --timeout=3m pod/gregor-0 pod/gregor-1")
		c.kubectl(t, "wait --for=jsonpath={.status.phase}=Running --timeout=3m pod/gregor-0 pod/gregor-1")
		c.awaitLog(t, "gregor-0", "the cluster is not found yet")

		c.loseZone("")
		c.awaitLog(t, "gregor-0", "the active controller is not reached")
		if c.pod("gregor-0").ready.Load() || c.pod("gregor-1").ready.Load() {
			t.Error("a node on an empty volume is ready")
		}
	})
}

func TestChartSeparateControllers(t *testing.T) {
	c := installSecured(t, "--set=controllers.separate=true,zones.source=node,fixedUser=false")
	c.step(t, "update", func(t *testing.T) {
		c.awaitBrokers(t, 3)
		c.upgrade(t, setConfig("log.retention.hours", "4711"))
	})
	c.step(t, "lose a volume", func(t *testing.T) { c.loseVolumes(t, "gregor-controller-9000") })
}

func TestChartAfterTheReleasedManifest(t *testing.T) {
	c := newChartCluster(t)
	c.apply(t, strings.Replace(fileText(t, releasedManifest), "gregor:latest", "gregor:released", 1))
	c.awaitHealthy(t)
	c.mustGregor(t, "topic create orders -p 6")
	const claims = "get pvc -o jsonpath={..uid}"
	before := c.kubectl(t, claims)

	c.step(t, "the new manifest", func(t *testing.T) { c.apply(t, fileText(t, manifestFile)) })
	c.step(t, "the chart", func(t *testing.T) {
		c.upgrade(t, exampleValues("plaintext"), "--take-ownership", "--force-conflicts", "--set=replicas=4,services.gateway=true")
		eventually(t, "the gateway", func() error {
			out, err := c.client.run("", "wget", "-qO-", "--header=Host: gregor-bootstrap.kafka.svc", c.pod("gregor-0").address+":8082/topics")
			return errors.Join(err, containsAll(out, "orders"))
		})
	})
	noError(t, containsAll(c.kubectl(t, claims), before))
}

func TestChartSingleNode(t *testing.T) {
	c := installSecured(t, "--set=replicas=1,voters=1,replicationFactor=1,apply.file.topics[0].replicas=1")
	c.step(t, "update", func(t *testing.T) { c.upgrade(t, setConfig("log.retention.hours", "4711")) })
	c.step(t, "repair a cluster that is down", func(t *testing.T) {
		noError(t, c.tryUpgrade(setConfig("num.partitions", "many"), "--no-hooks"))
		c.awaitLog(t, "gregor-0", "num.partitions")
		c.upgrade(t, "--set=updates.skipCheck=true")
	})
}
