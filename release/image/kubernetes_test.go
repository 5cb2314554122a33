// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/util/yaml"
)

// manifests are the objects of release/kubernetes.
type manifests struct {
	config   *corev1.ConfigMap
	services map[string]*corev1.Service
	budget   *policyv1.PodDisruptionBudget
	set      *appsv1.StatefulSet
}

// decode refuses fields that Kubernetes does not know, as its server does.
func decode(t *testing.T) manifests {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), appsv1.AddToScheme(scheme), policyv1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	strict := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{Yaml: true, Strict: true})
	file, err := os.ReadFile("../kubernetes/gregor.yaml")
	if err != nil {
		t.Fatal(err)
	}
	m := manifests{services: map[string]*corev1.Service{}}
	for documents := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(file))); ; {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return m
		}
		if err != nil {
			t.Fatal(err)
		}
		object, _, err := strict.Decode(document, nil, nil)
		if err != nil {
			t.Fatalf("%v in\n%s", err, document)
		}
		switch o := object.(type) {
		case *corev1.ConfigMap:
			m.config = o
		case *corev1.Service:
			m.services[o.Name] = o
		case *policyv1.PodDisruptionBudget:
			m.budget = o
		case *appsv1.StatefulSet:
			m.set = o
		default:
			t.Fatalf("the test does not know %T", o)
		}
	}
}

func TestManifestsFitTogether(t *testing.T) {
	m := decode(t)
	pods := labels.Set(m.set.Spec.Template.Labels)
	if s, ok := m.services[m.set.Spec.ServiceName]; !ok || s.Spec.ClusterIP != corev1.ClusterIPNone || !s.Spec.PublishNotReadyAddresses {
		t.Errorf("%s is no service that names nodes which are not ready", m.set.Spec.ServiceName)
	}
	for name, s := range m.services {
		if !labels.SelectorFromSet(s.Spec.Selector).Matches(pods) {
			t.Errorf("the service %s selects other pods", name)
		}
	}
	if !labels.SelectorFromSet(m.set.Spec.Selector.MatchLabels).Matches(pods) ||
		!labels.SelectorFromSet(m.budget.Spec.Selector.MatchLabels).Matches(pods) {
		t.Error("the stateful set or the budget selects other pods")
	}
	if voters := strings.Count(m.config.Data["server.properties"], "@"); voters != int(*m.set.Spec.Replicas) {
		t.Errorf("%d voters, %d replicas", voters, *m.set.Spec.Replicas)
	}
}

// kubernetes runs pods of the manifests as Kubernetes would.
type kubernetes struct {
	manifests
	image   v1.Image
	network *network
	volumes string // directory of the claims and the mounted ConfigMap
	client  *container
	pods    []*container
}

var reference = regexp.MustCompile(`\$\(\w+\)`)

// pod makes the pod with an ordinal, with a new address, and starts it.
func (k *kubernetes) pod(t *testing.T, ordinal int) {
	t.Helper()
	name := fmt.Sprintf("%s-%d", k.set.Name, ordinal)
	spec := k.set.Spec.Template.Spec
	fields := map[string]string{
		"metadata.name": name, "metadata.namespace": "default", "metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(ordinal),
	}
	values := map[string]string{}
	var environ []string
	for _, e := range spec.Containers[0].Env {
		value := reference.ReplaceAllStringFunc(e.Value, func(r string) string { return values[r[2:len(r)-1]] })
		if e.ValueFrom != nil {
			value = fields[e.ValueFrom.FieldRef.FieldPath]
		}
		values[e.Name] = value
		environ = append(environ, e.Name+"="+value)
	}
	var mounts []mount
	for _, v := range spec.Containers[0].VolumeMounts {
		source := filepath.Join(k.volumes, v.Name)
		claimed := v.Name == k.set.Spec.VolumeClaimTemplates[0].Name
		if claimed {
			source += "-" + name
		}
		if err := os.MkdirAll(source, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.Chown(source, 0, int(*spec.SecurityContext.FSGroup)), os.Chmod(source, 0o775|os.ModeSetgid)); err != nil {
			t.Fatal(err)
		}
		mounts = append(mounts, mount{Source: source, Target: v.MountPath, ReadOnly: !claimed})
	}
	c := create(t, k.network, k.image, name, environ, mounts...)
	c.process.User = fmt.Sprintf("%d:%d", *spec.SecurityContext.RunAsUser, *spec.SecurityContext.RunAsGroup)
	c.check = spec.Containers[0].StartupProbe.Exec.Command
	domain := name + "." + k.set.Spec.ServiceName
	c.aliases = []string{domain, domain + ".default.svc", "gregor-bootstrap"}
	k.pods[ordinal] = c
	introduce(t, append(k.pods, k.client)...)
	c.start(t)
}

// ready waits for the startup probe, then for the readiness probe.
func (k *kubernetes) ready(t *testing.T, c *container) {
	t.Helper()
	c.healthy(t)
	spec := k.set.Spec.Template.Spec.Containers[0]
	get := spec.ReadinessProbe.HTTPGet
	for _, p := range spec.Ports {
		if p.Name != get.Port.StrVal {
			continue
		}
		url := fmt.Sprintf("http://%s:%d%s", c.address, p.ContainerPort, get.Path)
		for range 100 {
			if resp, err := http.Get(url); err == nil && errors.Join(resp.Body.Close()) == nil && resp.StatusCode == http.StatusOK {
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
		t.Fatalf("%s is not ready", url)
	}
	t.Fatalf("no port %s for the readiness probe", get.Port.StrVal)
}

// Producers that want all replicas go on while the nodes are replaced one by one.
func TestKubernetes(t *testing.T) {
	image, m := load(t), decode(t)
	k := &kubernetes{
		manifests: m, image: image, network: newNetwork(t), volumes: t.TempDir(), pods: make([]*container, *m.set.Spec.Replicas),
	}
	config := filepath.Join(k.volumes, "config")
	if err := os.Mkdir(config, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range m.config.Data {
		if err := os.WriteFile(filepath.Join(config, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	k.client = create(t, k.network, image, "client", []string{"KAFKA_BROKERS=gregor-bootstrap:9092"})
	for i := range k.pods { // at first those that are not there yet have no names
		k.pods[i] = &container{process: process{Root: t.TempDir()}}
		if err := os.Mkdir(k.pods[i].path("etc"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for i := range k.pods {
		k.pod(t, i)
	}
	for _, c := range k.pods {
		k.ready(t, c)
	}
	k.client.must(t, "", "gregor", "topic", "create", "orders", "-p", "6")

	stop, sent := make(chan struct{}), make(chan int)
	go func() {
		n := 0
		for {
			select {
			case <-stop:
				sent <- n
				return
			default:
			}
			if _, err := k.client.run(fmt.Sprintln("order", n), "gregor", "produce", "orders"); err != nil {
				t.Errorf("order %d: %v", n, err)
			}
			n++
		}
	}()
	for i := len(k.pods) - 1; i >= 0; i-- { // the order of a rolling update
		k.pods[i].stop(t)
		k.pod(t, i)
		k.ready(t, k.pods[i])
	}
	close(stop)
	want := <-sent
	t.Logf("%d records were produced meanwhile, one by one", want)
	k.count(t, want)

	for _, c := range k.pods { // all at once, as when a cluster is switched off
		c.stop(t)
	}
	for i := range k.pods {
		k.pod(t, i)
	}
	for _, c := range k.pods {
		k.ready(t, c)
	}
	k.count(t, want)
	for _, c := range k.pods {
		c.stop(t)
	}
}

func (k *kubernetes) count(t *testing.T, want int) {
	t.Helper()
	if got := strings.Count(k.client.must(t, "", "gregor", "consume", "orders"), "order "); got != want {
		t.Errorf("%d records are there of %d", got, want)
	}
}
