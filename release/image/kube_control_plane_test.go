// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	// controlPlaneVariable names the directory with etcd, kubectl and the servers of Kubernetes.
	controlPlaneVariable = "CHART_CONTROL_PLANE"
	apiServer            = "https://127.0.0.1:6443"
	inNamespace          = "/api/v1/namespaces/kafka/"
)

// controlPlane is Kubernetes without kubelets, on the loopback address of the test's own network.
type controlPlane struct {
	dir, token string
	http       *http.Client
}

const kubeconfig = `{apiVersion: v1, kind: Config, current-context: test,
clusters: [{name: test, cluster: {server: %q, certificate-authority: ca.crt}}],
users: [{name: test, user: {token: %q}}],
contexts: [{name: test, context: {cluster: test, user: test, namespace: kafka}}]}`

const namespaceAndStorage = `
apiVersion: v1
kind: Namespace
metadata: {name: kafka, labels: {pod-security.kubernetes.io/enforce: restricted}}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: directories, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: example.test/directories
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
`

const machineObject = `---
apiVersion: v1
kind: Node
metadata: {name: %[1]s, labels: {kubernetes.io/hostname: %[1]s, topology.kubernetes.io/zone: %[2]s}}
status: {capacity: {cpu: "16", memory: 64Gi, pods: "100"}}
`

func zoneOf(machine string) string { return "zone-" + machine[:1] }

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	ca := certify(t, nil, "kubernetes")
	server := certify(t, ca, "api", "127.0.0.1", gateway)
	p := &controlPlane{dir: t.TempDir(), token: rand.Text()}
	p.http = &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.pool()}}}
	for name, content := range map[string]string{
		"ca.crt": ca.cert, "tls.crt": server.cert, "tls.key": server.key,
		"tokens": p.token + ",test,test,system:masters", "kubeconfig": fmt.Sprintf(kubeconfig, apiServer, p.token),
	} {
		noError(t, os.WriteFile(filepath.Join(p.dir, name), []byte(content), 0o600))
	}

	p.serve(t, "etcd", "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379")
	p.serve(t, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24", "--authorization-mode=RBAC",
		"--tls-cert-file=tls.crt", "--tls-private-key-file=tls.key", "--token-auth-file=tokens",
		"--service-account-key-file=tls.key", "--service-account-signing-key-file=tls.key", "--service-account-issuer="+apiServer,
		"--feature-gates=PodTopologyLabelsAdmission=true", "--disable-admission-plugins=TaintNodesByCondition")
	eventually(t, "the API server", func() error { return p.call(http.MethodGet, "/readyz", "", nil) })

	common := []string{"--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false"}
	p.serve(t, "kube-scheduler", common...)
	p.serve(t, "kube-controller-manager", append(common, "--root-ca-file=ca.crt", "--flex-volume-plugin-dir=plugins",
		"--controllers=statefulset,job,disruption,endpointslice,serviceaccount,garbagecollector,pvc-protection,"+
			"persistentvolume-binder,root-ca-cert-publisher")...)
	forPods := publish(t, gateway+":443", "127.0.0.1", 6443)
	t.Cleanup(func() { forPods.Close() })

	objects := namespaceAndStorage
	for _, machine := range []string{"a1", "a2", "b1", "b2", "c1", "c2"} {
		objects += fmt.Sprintf(machineObject, machine, zoneOf(machine))
	}
	p.apply(t, objects)
	eventually(t, "the controllers", func() error { return p.call(http.MethodGet, inNamespace+"serviceaccounts/default", "", nil) })
	return p
}

// command has an environment of its own, so that it can find no other cluster.
func (p *controlPlane) command(program string, args ...string) *exec.Cmd {
	path := filepath.Join(os.Getenv(controlPlaneVariable), program)
	if program == "helm" {
		path = os.Getenv(helmVariable)
	}

	cmd := exec.Command(path, args...)
	cmd.Env = []string{"HOME=" + p.dir, "KUBECONFIG=" + filepath.Join(p.dir, "kubeconfig")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (p *controlPlane) serve(t *testing.T, program string, args ...string) {
	t.Helper()
	var log strings.Builder
	cmd := p.command(program, args...)
	cmd.Dir, cmd.Stderr = p.dir, &log
	noError(t, cmd.Start())

	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if cmd.ProcessState.Exited() {
			t.Errorf("%s has ended by itself:\n%s", program, lastLines(log.String()))
		}
	})
}

func (p *controlPlane) run(in, program string, args ...string) (string, error) {
	var errs strings.Builder
	cmd := p.command(program, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(in), &errs
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, &errs)
	}
	return string(out), err
}

func (p *controlPlane) kubectl(t *testing.T, line string) string {
	t.Helper()
	out, err := p.run("", "kubectl", strings.Fields(line)...)
	noError(t, err)
	return out
}

func (p *controlPlane) apply(t *testing.T, objects string) {
	t.Helper()
	_, err := p.run("---\n"+objects, "kubectl", "apply", "-f", "-")
	noError(t, err)
}

// call sends a request in YAML, and decodes the response into result unless that is nil.
func (p *controlPlane) call(method, path, body string, result any) error {
	req, err := http.NewRequest(method, apiServer+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+p.token)
	req.Header.Set("Content-Type", "application/yaml")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}

	resp, err := p.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	content, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, content)
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(content, result)
}

func eventually(t *testing.T, what string, attempt func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(500 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return
		}
		if time.Since(began) > 3*time.Minute {
			t.Fatalf("waiting for %s: %v", what, err)
		}
	}
}

func lastLines(text string) string {
	lines := strings.SplitAfter(text, "\n")
	return strings.Join(lines[max(0, len(lines)-25):], "")
}
