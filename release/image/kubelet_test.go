// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
)

// outsideHost is the name under which clients outside reach the node ports.
const outsideHost = "kafka.example.test"

// kubelet plays the kubelets of all machines, and with them DNS, the node ports and a storage driver.
//
// One goroutine polls the API server and owns network and proxies. Each pod has another.
type kubelet struct {
	t       *testing.T
	api     *controlPlane
	network *network
	dir     string
	images  map[string]*container // unpacked, by tag
	proxies map[int32]nodePort
	seen    atomic.Pointer[apiObjects]
	workers sync.WaitGroup

	mu   sync.Mutex          // guards the rest
	pods map[string]*kubePod // the latest of each name
	lost string              // the zone whose machines are off
}

type apiObjects struct {
	pods       corev1.PodList
	secrets    corev1.SecretList
	configMaps corev1.ConfigMapList
	claims     corev1.PersistentVolumeClaimList
	services   corev1.ServiceList
	endpoints  discoveryv1.EndpointSliceList
}

type nodePort struct {
	io.Closer
	target string
}

// startKubelet also keeps the names of client up to date.
func startKubelet(t *testing.T, api *controlPlane, n *network, images map[string]*container, client *container) *kubelet {
	k := &kubelet{t: t, api: api, network: n, dir: t.TempDir(), images: images, proxies: map[int32]nodePort{}, pods: map[string]*kubePod{}}
	k.workers.Go(func() {
		for pause(t.Context(), 500*time.Millisecond) {
			if err := k.sync(client); err != nil {
				t.Error("kubelet:", err)
			}
		}
	})

	t.Cleanup(func() {
		k.workers.Wait()
		for _, proxy := range k.proxies {
			proxy.Close()
		}
		for name, p := range k.pods {
			if t.Failed() {
				t.Logf("%s said:\n%s", name, lastLines(p.said()))
			}
		}
	})
	return k
}

// pause returns false if the context ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (k *kubelet) sync(client *container) error {
	var o apiObjects
	err := errors.Join( // Pods come first, so that what they refer to is at least as new.
		k.api.call(http.MethodGet, inNamespace+"pods", "", &o.pods),
		k.api.call(http.MethodGet, inNamespace+"secrets?fieldSelector=type!=helm.sh/release.v1", "", &o.secrets),
		k.api.call(http.MethodGet, inNamespace+"configmaps", "", &o.configMaps),
		k.api.call(http.MethodGet, inNamespace+"persistentvolumeclaims", "", &o.claims),
		k.api.call(http.MethodGet, inNamespace+"services", "", &o.services),
		k.api.call(http.MethodGet, "/apis/discovery.k8s.io/v1/namespaces/kafka/endpointslices", "", &o.endpoints))
	if err != nil {
		return err
	}
	k.seen.Store(&o)

	for _, pod := range o.pods.Items {
		if known := k.pod(pod.Name); pod.Spec.NodeName != "" && (known == nil || known.UID != pod.UID) {
			if err := k.admit(pod); err != nil {
				return fmt.Errorf("%s: %w", pod.Name, err)
			}
		}
	}
	k.routeNodePorts(&o)
	return errors.Join(k.provision(&o), replaceFile(client.path("etc/hosts"), o.hosts()))
}

func (k *kubelet) pod(name string) *kubePod {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.pods[name]
}

// loseZone kills the containers of a zone, and keeps them down until it is called with "".
func (k *kubelet) loseZone(zone string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lost = zone
}

func (k *kubelet) isOff(machine string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return zoneOf(machine) == k.lost
}

// admit gives a pod its files and a new address, and runs it.
func (k *kubelet) admit(pod corev1.Pod) error {
	if err := checkFieldsKnown(pod.Spec); err != nil {
		return err
	}

	main := pod.Spec.Containers[0]
	_, tag, _ := strings.Cut(main.Image, ":")
	p := &kubePod{Pod: pod, kubelet: k, dir: filepath.Join(k.dir, string(pod.UID)), image: k.images[tag]}
	script := `mkdir "$2" && cp -al "$1" "$2/root"`
	if isTrue(main.SecurityContext.ReadOnlyRootFilesystem) {
		script += ` && find "$2/root" -type d -exec chmod a-w {} +`
	}
	if out, err := exec.Command("sh", "-c", script, "sh", p.image.process.Root, p.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}

	var err error
	if p.log, err = os.Create(filepath.Join(p.dir, "log")); err != nil {
		return err
	}
	p.network, p.address = k.network.join(k.t)

	k.mu.Lock()
	defer k.mu.Unlock()
	k.pods[pod.Name] = p
	k.workers.Go(func() { p.live(k.t.Context()) })
	return nil
}

func isTrue(b *bool) bool { return b != nil && *b }

const volumeObject = `{apiVersion: v1, kind: PersistentVolume, metadata: {name: %[1]q}, spec: {
storageClassName: directories, accessModes: [ReadWriteOnce], capacity: {storage: %[3]s},
csi: {driver: example.test, volumeHandle: %[1]q}, claimRef: {namespace: kafka, name: %[2]s, uid: %[1]q},
nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [%[4]s]}]}]}}}}`

// provision makes a directory for each new claim, as a volume in the zone that the scheduler has chosen.
func (k *kubelet) provision(o *apiObjects) error {
	for _, claim := range o.claims.Items {
		machine := claim.Annotations["volume.kubernetes.io/selected-node"]
		if machine == "" || os.Mkdir(filepath.Join(k.dir, string(claim.UID)), 0o755) != nil {
			continue
		}

		volume := fmt.Sprintf(volumeObject, claim.UID, claim.Name, claim.Spec.Resources.Requests.Storage(), zoneOf(machine))
		if err := k.api.call(http.MethodPost, "/api/v1/persistentvolumes", volume, nil); err != nil {
			return err
		}
	}
	return nil
}

func (o *apiObjects) readyEndpoints(service string) (ready []discoveryv1.Endpoint) {
	for _, slice := range o.endpoints.Items {
		for _, e := range slice.Endpoints {
			if slice.Labels[discoveryv1.LabelServiceName] == service && isTrue(e.Conditions.Ready) {
				ready = append(ready, e)
			}
		}
	}
	return ready
}

// hosts stands in for DNS. The name of a Service leads straight to its pods.
func (o *apiObjects) hosts() string {
	text := "127.0.0.1 localhost\n" + gateway + " " + outsideHost + "\n"
	for _, service := range o.services.Items {
		for _, e := range o.readyEndpoints(service.Name) {
			name := service.Name
			if e.Hostname != nil {
				name = *e.Hostname + "." + name
			}
			text += fmt.Sprintf("%s %[2]s %[2]s.kafka.svc\n", e.Addresses[0], name)
		}
	}
	return text
}

func (k *kubelet) routeNodePorts(o *apiObjects) {
	for _, service := range o.services.Items {
		port, ready := service.Spec.Ports[0], o.readyEndpoints(service.Name)
		old := k.proxies[port.NodePort]
		if port.NodePort == 0 || len(ready) == 0 || old.target == ready[0].Addresses[0] {
			continue
		}

		if old.Closer != nil {
			old.Close()
		}
		target := ready[0].Addresses[0]
		proxy := publish(k.t, fmt.Sprintf("%s:%d", gateway, port.NodePort), target, uint32(port.TargetPort.IntVal))
		k.proxies[port.NodePort] = nodePort{proxy, target}
	}
}

func replaceFile(path, content string) error {
	if old, _ := os.ReadFile(path); string(old) == content {
		return nil
	}
	if err := os.WriteFile(path+".new", []byte(content), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
