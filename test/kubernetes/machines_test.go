// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gregor/internal/testing/assert"
)

// zones has the zone of each machine that the script cluster starts.
var zones = map[string]string{"m1": "a", "m2": "b", "m3": "c", "m4": "a"}

func (r *release) machineOf(t *testing.T, pod string) string {
	return r.run(t, "kubectl get pod -o jsonpath={.spec.nodeName} "+pod)
}

// onMachine returns a command of the script cluster for a machine, such as power-off.
func onMachine(machine, action string) string {
	return fmt.Sprintf("'%s' '%s' %s %s ", assert.Must(filepath.Abs("cluster")), clusterDir, action, strings.TrimPrefix(machine, "m"))
}

const storageClass = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
`

const localVolume = `---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %[1]s}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  local: {path: /var/lib/volumes/%[1]s}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[2]s]}]}]}}
`

// newVolume creates the directory of a volume, and returns its object.
func newVolume(t *testing.T, name, machine string) string {
	dir := filepath.Join(clusterDir, "state", machine, "lib/volumes", name)
	assert.NoError(t, os.MkdirAll(dir, 0o755))
	assert.NoError(t, os.Mkdir(dir+"/lost+found", 0o700)) // A new file system has this directory, which only root can read.
	return fmt.Sprintf(localVolume, name, machine)
}

// boundClaim continues localVolume, which it reserves for a claim of the StatefulSet.
const boundClaim = `  claimRef: {namespace: %[1]s, name: data-gregor-%[2]d}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-gregor-%[2]d}
spec: {volumeName: %[1]s-%[2]d, accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
`

// place chooses the machine of each broker before the installation, by giving it the volume NAMESPACE-ID there.
func (r *release) place(t *testing.T, machines ...string) {
	var objects strings.Builder
	for id, machine := range machines {
		objects.WriteString(newVolume(t, fmt.Sprint(r.namespace, "-", id), machine))
		fmt.Fprintf(&objects, boundClaim, r.namespace, id)
	}
	r.apply(t, objects.String())
}

// addVolumes gives each machine as many empty volumes as a test may claim. They belong to the default class, so tests share them.
func (r *release) addVolumes(t *testing.T) {
	var objects strings.Builder
	for machine := range zones {
		for i := range 6 {
			name := fmt.Sprint(r.namespace, "-", machine, "-", i)
			objects.WriteString(newVolume(t, name, machine))
		}
	}
	r.write(t, "volumes.yaml", storageClass+objects.String())
	r.run(t, "kubectl apply --server-side -f volumes.yaml")
}

// TestMachines is not parallel, because the pods of other tests would be on the same machines.
func TestMachines(t *testing.T) {
	r := newRelease(t)
	const machine, other = "m4", "gregor-2"
	r.place(t, "m2", machine, "m3")
	r.install(t, "--set=updates.admissionPolicy=true")

	r.step(t, "a drain", func(t *testing.T) {
		defer r.keeps(t, "gregor-0", other)()
		defer r.run(t, "kubectl uncordon "+machine)
		r.run(t, "kubectl drain --ignore-daemonsets --delete-emptydir-data --timeout=5m "+machine)
		r.awaitTraffic(t)

		r.write(t, "eviction.json", `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+other+`"}}`)
		r.refuses(t, "kubectl create -f eviction.json --raw /api/v1/namespaces/"+r.namespace+"/pods/"+other+"/eviction", "disruption budget")
	})
	r.step(t, "a machine loses power", func(t *testing.T) {
		defer r.keeps(t, "gregor-0", other)()
		powerOn := r.powerOff(t, machine)
		r.awaitTraffic(t)
		// Until Kubernetes has noticed the loss, it could put the Job on the lost machine.
		r.awaitOutput(t, "kubectl get statefulset gregor -o jsonpath={.status.readyReplicas}", "2")
		r.awaitOutput(t, "kubectl get node -o jsonpath={.spec.taints} "+machine, "unreachable")
		r.refusesUpgrade(t, setConfig("log.retention.hours", "1"), "is not healthy")
		r.refuses(t, "kubectl rollout restart statefulset/gregor", "A pod is not ready")

		powerOn()
		r.awaitReturn(t)
	})
	r.step(t, "a pod delays its stop while a machine is down", func(t *testing.T) {
		powerOn := r.powerOff(t, machine)
		r.awaitTraffic(t)
		stillRuns := r.keeps(t, other)
		r.run(t, "kubectl delete pod --wait=false "+other)
		r.refuses(t, "kubectl exec "+other+" -- gregor container may-stop --wait=10s", "would lose their majority")
		r.awaitTraffic(t)
		stillRuns()
		powerOn()
	})

	t.Run("two lost voters found no empty cluster", func(t *testing.T) {
		powerOn := r.powerOff(t, machine)
		r.run(t, "kubectl delete pvc --wait=false data-gregor-0 data-"+other+"; kubectl delete pod --grace-period=1 gregor-0 "+other)
		r.awaitOutput(t, "kubectl logs gregor-0", "the cluster is not found yet")
		powerOn()
		r.awaitOutput(t, "kubectl logs gregor-0", "the active controller is not reached")
		ready := r.run(t, "kubectl get pods -o jsonpath={..containerStatuses[*].ready} gregor-0 "+other)
		assert.Equal(t, "whether the nodes on empty volumes are ready", ready, "false false")
	})
}

// powerOff returns the function that starts the machine again, which also runs if the test fails.
func (r *release) powerOff(t *testing.T, machine string) (powerOn func()) {
	r.run(t, onMachine(machine, "power-off"))
	powerOn = sync.OnceFunc(func() { r.run(t, onMachine(machine, "power-on")) })
	t.Cleanup(powerOn)
	return powerOn
}

// awaitReturn watches the status until it is healthy. The broker has a new address, and the network has no fault.
func (r *release) awaitReturn(t *testing.T) {
	staleName := false
	eventually(t, "the broker's return", func() error {
		status, err := r.try(gregor + "cluster status --check 2>&1")
		staleName = staleName || strings.Contains(status, "does not resolve to its address")
		if strings.Contains(status, "MTU") {
			t.Errorf("the status blames the network:\n%s", status)
		}
		return err
	})
	t.Log("the status has named a stale name:", staleName) // That depends on when DNS was last asked.
}
