// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package kubernetes

import (
	"strconv"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestLosses(t *testing.T) {
	r := newParallelRelease(t)
	r.install(t, "--set=updates.stopDelaySeconds=30")

	r.step(t, "a lost volume", func(t *testing.T) { r.run(t, r.guide(t, replaceVolume)) })
	r.step(t, "all processes are killed at once", func(t *testing.T) {
		processes := r.processes()
		assert.Equal(t, "the number of nodes", len(processes), 3)
		r.run(t, "kill -KILL "+strings.Join(processes, " "))
		r.awaitOutput(t, "kubectl get pods -o jsonpath={..containerStatuses[*].restartCount} "+strings.Join(brokerPods, " "), "1 1 1")
	})
	r.step(t, "all pods are killed and replaced at once", func(t *testing.T) {
		pods := strings.Join(brokerPods, " ")
		r.run(t, "kill -KILL "+strings.Join(r.processes(), " ")+"; kubectl delete pod --grace-period=1 "+pods)
	})
	r.step(t, "uninstalled and installed again", func(t *testing.T) {
		r.run(t, r.guide(t, "helm uninstall")+" gregor; kubectl wait --for=delete --timeout=4m pod "+strings.Join(brokerPods, " "))
		r.upgrade(t, "")
	})
}

func TestJournalVolume(t *testing.T) {
	r := newParallelRelease(t)
	r.install(t, "")
	commands := strings.SplitN(r.guide(t, addJournal), "\n", 3)
	orphanPods, upgrade, replacePods := commands[0], commands[1], commands[2]

	r.step(t, "added", func(t *testing.T) {
		r.run(t, orphanPods)
		r.run(t, upgrade+" "+r.flags+" --set=journal.size=1Gi")
		// The guide says that Kubernetes does not replace the pods. It tries to give the running pods the volume instead.
		r.awaitOutput(t, "kubectl get events --field-selector reason=FailedUpdate", "gregor-0")
		r.run(t, strings.NewReplacer("sleep 35", "sleep 5", "30m", "5m").Replace(replacePods))
		r.prints(t, "kubectl exec gregor-1 -- find /var/lib/kafka/journal/log -type f", "/journal/log/")
	})
	if testing.Short() {
		return
	}

	r.step(t, "lost", func(t *testing.T) {
		r.run(t, "kubectl delete pvc --wait=false data-gregor-1 journal-gregor-1; kubectl delete pod --grace-period=1 gregor-1")
	})
	r.step(t, "removed", func(t *testing.T) {
		r.run(t, orphanPods)
		r.upgrade(t, "")
		r.run(t, "kubectl delete pvc --timeout=1m journal-gregor-0 journal-gregor-1 journal-gregor-2")
	})
}

// TestFullVolume gives one broker a small file system in memory, which can grow while it is mounted.
func TestFullVolume(t *testing.T) {
	r := newParallelRelease(t)
	r.place(t, "m1", "m2", "m3")
	path, onItsMachine := "/var/lib/volumes/"+r.namespace+"-1", onMachine("m2", "on")
	r.run(t, onItsMachine+"mount -t tmpfs -o size=200m tmpfs "+path)
	t.Cleanup(func() { r.try(onItsMachine + "umount --lazy " + path) })
	r.install(t, "")

	r.step(t, "full, and made larger", func(t *testing.T) {
		defer r.keeps(t, brokerPods...)()
		r.run(t, gregor+"topic create bulk -p 3")
		r.run(t, gregor+"perf produce bulk -n 2500 --size 100000 --rate 100")
		r.awaitOutput(t, gregor+"cluster status", "broker 1 has a full disk")
		r.awaitTraffic(t)

		r.run(t, r.guide(t, enlargeVolumes))
		r.run(t, onItsMachine+"mount -o remount,size=600m "+path) // A storage driver would do this.
		r.upgrade(t, "--set=storage.size=20Gi")
	})
}

// TestMemory is not parallel, because it uses all processors. Each broker stores more than its memory limit.
func TestMemory(t *testing.T) {
	const limit = 2 << 30
	r := newRelease(t)
	r.install(t, "--set=auth.superUsers={User:billing}")
	r.copyProgram(t)

	r.step(t, "eight producers and four consumers", func(t *testing.T) {
		defer r.keeps(t, brokerPods...)()
		r.run(t, gregor+"topic create bulk -p 48")
		r.run(t, `for _ in 1 2 3 4 5 6 7 8; do ./gregor perf produce bulk -n 30000 --size 10000 --client-config java.properties & done
			for _ in 1 2 3 4; do ./gregor perf consume bulk -n 240000 --client-config java.properties & done
			for job in $(jobs -p); do wait $job; done`)

		for _, pod := range brokerPods {
			read := func(file string) int {
				return assert.Must(strconv.Atoi(r.run(t, "kubectl exec "+pod+" -- cat /sys/fs/cgroup/memory/memory."+file)))
			}
			assert.Equal(t, "the memory limit of "+pod, read("limit_in_bytes"), limit)
			resident := r.run(t, "kubectl exec "+pod+" -- grep VmHWM /proc/1/status")
			t.Logf("%s has used up to %d MiB with its page cache; %s", pod, read("max_usage_in_bytes")>>20, resident)
		}
		r.run(t, gregor+"topic delete bulk")
	})
}
