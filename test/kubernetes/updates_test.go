// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package kubernetes

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func TestUpdates(t *testing.T) {
	r := newParallelRelease(t)
	r.install(t, "")

	r.step(t, "installed", func(t *testing.T) {
		r.awaitBrokers(t, 3)
		if out := r.run(t, gregor+"topic list 2>&1"); !strings.Contains(out, "orders") || strings.Contains(out, "Defaulted") {
			t.Errorf("topic list has printed %q, want the topic orders and nothing from kubectl", out)
		}
		if log := r.run(t, "kubectl logs gregor-0"); strings.Contains(log, "is not known") {
			t.Errorf("the node has a setting that it does not know:\n%s", log)
		}
		r.copyProgram(t)
		r.refuses(t, "./gregor topic create other --client-config java.properties", "Authorization failed")
		r.refusesUpgrade(t, "--set=voters=1", "voters is fixed")
	})
	r.step(t, "an upgrade without a change", func(t *testing.T) {
		defer r.keeps(t, brokerPods...)()
		plan := r.guide(t, "kubectl logs job/gregor-apply")
		r.prints(t, plan, "orders", "billing")
		r.upgrade(t, "")
		if log := r.run(t, plan); strings.Contains(log, "orders") || strings.Contains(log, "billing") {
			t.Errorf("the second run has changed something:\n%s", log)
		}
	})
	r.step(t, "a setting", func(t *testing.T) {
		r.upgrade(t, setConfig("log.retention.hours", "4711"))
		r.prints(t, gregor+"config show broker:0 --all", "4711")
	})
	if testing.Short() {
		return
	}

	r.step(t, "a failed upgrade and its rollback", func(t *testing.T) {
		defer r.keeps(t, "gregor-0", "gregor-1")()
		revision := r.revision(t)
		r.refuses(t, r.upgradeCommand(t, setConfig("num.partitions", "many")+" --timeout=60s"), "UPGRADE FAILED")
		r.awaitOutput(t, "kubectl logs gregor-2", "num.partitions")
		r.awaitTraffic(t)

		r.run(t, strings.Replace(r.guide(t, "helm rollback"), "REVISION", revision, 1))
	})
}

func (r *release) revision(t *testing.T) string {
	return r.run(t, "helm status gregor | sed -n 's/^REVISION: //p'")
}

// copyProgram puts the program of a pod into the test's directory, as ./gregor.
func (r *release) copyProgram(t *testing.T) { r.run(t, "cp /proc/"+r.processes()[0]+"/exe gregor") }

// TestRestarts is not parallel, because it measures time. The suite chart runs it twice, for ten restarts in all.
func TestRestarts(t *testing.T) {
	const limit = 5 * time.Second
	restarts := 5
	if testing.Short() {
		restarts = 1
	}
	r := newRelease(t)
	r.place(t, "m1", "m2", "m3")
	// A frequent check lets preferred elections meet the restarts, which the usual five minutes would leave to chance.
	r.install(t, setConfig("leader.imbalance.check.interval.seconds", "10"))

	r.step(t, "restarts", func(t *testing.T) {
		for i := range restarts {
			r.run(t, "kubectl rollout restart statefulset/gregor; kubectl rollout status statefulset/gregor --timeout=8m")
			r.awaitHealthy(t)
			r.awaitTraffic(t)

			for _, c := range r.clients {
				w := c.takeWaits()
				t.Logf("restart %d, %s: acknowledged within %v, consumed within %v", i+1, c.name, w.acknowledged, w.consumed)
				if max(w.acknowledged, w.consumed) > limit {
					t.Errorf("a record has waited longer than %v", limit)
				}
			}
		}
	})
}

func TestRelease(t *testing.T) {
	r := newParallelRelease(t)
	r.flags = "--set=resources.requests.cpu=250m" // The released chart has no value for the delay.
	current := assert.Must(os.Readlink(r.dir + "/release"))
	r.useCheckout(t, releasedDir)
	r.adminFlag = adminConfig
	r.install(t, "")
	const images = "kubectl get pods gregor-0 gregor-1 gregor-2 -o jsonpath={..containerStatuses[*].image}"
	releasedPods := func() int { return strings.Count(r.run(t, images), "gregor:"+releasedImage) }
	assert.Equal(t, "pods with the released image", releasedPods(), 3)

	r.useCheckout(t, current)
	r.step(t, "this chart with the released image and the stored values", func(t *testing.T) {
		r.run(t, r.upgradeCommand(t, "--reuse-values --set=image.tag="+releasedImage))
		r.prints(t, "kubectl get statefulset gregor -o jsonpath={.spec.minReadySeconds}", "35")
	})
	if testing.Short() {
		return
	}

	r.step(t, "back to the released chart", func(t *testing.T) { r.run(t, "helm rollback gregor 1") })
	r.step(t, "this chart and its image", func(t *testing.T) {
		r.upgrade(t, "")
		r.adminFlag = ""
		assert.Equal(t, "pods with the released image", releasedPods(), 0)
		r.run(t, gregor+"kafka-features --bootstrap-server "+r.host("gregor-0.gregor")+
			":9094 --command-config /mnt/shared/config/admin.properties upgrade --release-version 4.4")
	})
}

// TestSeparateControllers also uses Helm 3, and a user that the platform has chosen.
func TestSeparateControllers(t *testing.T) {
	r := newParallelRelease(t)
	r.run(t, "mkdir bin; ln -s '"+clusterDir+"/helm3/bin/helm' bin")
	r.environ = append(r.environ, "PATH="+r.dir+"/bin:"+os.Getenv("PATH"))
	r.prints(t, "helm version --short", "v3.")
	r.issue(t, "nodes", "nodes-ca", "nodes-ca.crt")
	r.install(t, "--set=controllers.separate=true,fixedUser=false,podSecurityContext.runAsUser=100068,podSecurityContext.fsGroup=100068")

	r.step(t, "installed", func(t *testing.T) { r.awaitBrokers(t, 3) })
	if !testing.Short() {
		r.step(t, "a setting", func(t *testing.T) { r.upgrade(t, setConfig("log.retention.hours", "4711")) })
	}
	r.step(t, "a controller loses its volume", func(t *testing.T) {
		r.run(t, strings.ReplaceAll(r.guide(t, replaceVolume), "gregor-1", "gregor-controller-9000"))
	})
	r.step(t, "the majority depends on that controller", func(t *testing.T) { r.restartWithin(t, "gregor-controller-9001") })
}

// restartWithin replaces a pod, which stops in time only if the others have a majority without it.
func (r *release) restartWithin(t *testing.T, pod string) {
	r.run(t, "kubectl delete pod --timeout=3m "+pod)
}

func TestManifest(t *testing.T) {
	r := newParallelRelease(t)
	r.plaintext = true
	r.run(t, "kubectl label namespace "+r.namespace+" pod-security.kubernetes.io/enforce-")
	install, update, _ := strings.Cut(r.guide(t, applyManifest), "\n")

	// The chart recognises this manifest, which was written by hand, by its ConfigMap.
	first := fileText("../../release/image/testdata/manifest-6f48fae2.yaml")
	r.write(t, "gregor.yaml", strings.Replace(first, "gregor:latest", "gregor:"+releasedImage, 1))
	r.run(t, install)
	r.awaitHealthy(t)
	r.run(t, gregor+"topic create orders -p 12")
	r.startClients(t)
	const claims = "kubectl get pvc -o jsonpath={..uid}"
	before := r.run(t, claims)

	r.step(t, "this manifest", func(t *testing.T) { r.run(t, "cp release/kubernetes/gregor.yaml .\n"+update) })
	if testing.Short() {
		return
	}

	r.step(t, "the chart", func(t *testing.T) {
		r.run(t, "cp release/helm/examples/plaintext.yaml values.yaml")
		r.run(t, r.guide(t, takeOwnership)+" --timeout=8m --set=replicas=4,services.gateway=true")
		awaitResponse(t, &http.Client{Timeout: time.Minute}, "GET", "http://"+r.host("gregor-bootstrap")+":8082/topics", "", "orders")
		r.prints(t, claims, before)
	})
}

func TestSingleNode(t *testing.T) {
	r := newParallelRelease(t)
	r.install(t, "--set='replicas=1,voters=1,replicationFactor=1,apply.file.topics[0].replicas=1'")

	r.step(t, "a setting", func(t *testing.T) { r.upgrade(t, setConfig("log.retention.hours", "4711")) })
	r.step(t, "an update that repairs the cluster", func(t *testing.T) {
		r.refuses(t, r.upgradeCommand(t, setConfig("num.partitions", "many")+" --timeout=40s"), "UPGRADE FAILED")
		r.awaitOutput(t, "kubectl logs gregor-0", "num.partitions")
		r.upgrade(t, "--set="+r.guide(t, "updates.skipCheck=true"))
	})
}

func TestScaling(t *testing.T) {
	r := newParallelRelease(t)
	r.install(t, "--set=updates.admissionPolicy=true,zones.source=label "+setConfig("gregor.balance.interval.ms", "2000"))
	votersRun := r.keeps(t, brokerPods...)
	scale := func(replicas int) func(*testing.T) {
		return func(t *testing.T) {
			r.upgrade(t, fmt.Sprint("--set=replicas=", replicas))
			r.awaitBrokers(t, replicas)
		}
	}

	r.step(t, "3 to 4", scale(4))
	r.step(t, "refusals", func(t *testing.T) {
		r.refuses(t, "kubectl scale statefulset/gregor --replicas=3", "Change replicas with helm upgrade")
		r.refuses(t, `kubectl patch statefulset/gregor -p '{"spec":{"replicas":3}}'`, "Change replicas with helm upgrade")

		r.run(t, gregor+"topic create wide -r 4")
		r.refusesUpgrade(t, "--set=replicas=3,updates.skipCheck=true", "cannot leave broker")
		r.run(t, gregor+"topic delete wide")
		r.awaitBrokers(t, 4)
	})
	if testing.Short() {
		votersRun()
		return
	}

	r.step(t, "a drain that times out and is cancelled", func(t *testing.T) {
		r.run(t, gregor+"topic create bulk -p 6")
		r.run(t, gregor+"perf produce bulk -n 3000 --size 10000 --rate 500")
		r.run(t, gregor+"config set brokers gregor.balance.enable=false")
		r.awaitBrokers(t, 4)
		r.refusesUpgrade(t, "--set=replicas=3,updates.drainBytesPerSecond=1000 --timeout=40s", "draining broker")

		r.run(t, "kubectl delete job gregor-prepare --cascade=foreground")
		r.run(t, "kubectl exec gregor-0 -- "+r.guide(t, "gregor cluster balance --cancel"))
		r.run(t, "kubectl exec gregor-0 -- "+strings.Replace(r.guide(t, "gregor cluster balance --undrain"), "IDS", "3", 1))
		r.run(t, gregor+"config set brokers gregor.balance.enable=true")
		r.awaitBrokers(t, 4)
	})
	r.step(t, "4 to 3", scale(3))
	r.step(t, "3 to 4 on the same volume", scale(4))
	r.step(t, "a rollback to 3", func(t *testing.T) {
		r.run(t, "helm rollback gregor --wait --timeout=8m")
		r.awaitBrokers(t, 3)
	})
	r.step(t, "3 to 4 on a new volume", func(t *testing.T) {
		r.run(t, "kubectl delete pvc data-gregor-3")
		scale(4)(t)
	})
	votersRun()
}
