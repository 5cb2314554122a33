// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const podTick = 250 * time.Millisecond

// kubePod is a pod on its machine. Only main and ready change.
type kubePod struct {
	corev1.Pod
	kubelet      *kubelet
	dir, address string
	image        *container
	network, log *os.File
	main         atomic.Pointer[container]
	ready        atomic.Bool
}

// said is the output of the pod's containers, probes and hooks.
func (p *kubePod) said() string {
	text, err := os.ReadFile(p.log.Name())
	return string(text) + errorText(err)
}

func (p *kubePod) field(path string) string {
	if label, ok := strings.CutPrefix(path, "metadata.labels['"); ok {
		return p.Labels[strings.TrimSuffix(label, "']")]
	}

	value, ok := map[string]string{"metadata.name": p.Name, "metadata.namespace": p.Namespace, "spec.nodeName": p.Spec.NodeName}[path]
	if !ok {
		p.kubelet.t.Errorf("the test does not know the field %s", path)
	}
	return value
}

// deletion tells whether the pod is being deleted, and with which grace period.
func (p *kubePod) deletion() (grace time.Duration, deleted bool) {
	for _, now := range p.kubelet.seen.Load().pods.Items {
		if now.UID != p.UID {
			continue
		}
		if now.DeletionTimestamp == nil {
			return 0, false
		}
		return time.Duration(*now.DeletionGracePeriodSeconds) * time.Second, true
	}
	return 0, true
}

// live runs the pod's containers, and returns when the pod is deleted or the test ends.
func (p *kubePod) live(ctx context.Context) {
	defer p.log.Close()
	defer p.network.Close()
	p.report(corev1.PodPending, false)

	pending := slices.Concat(p.Spec.InitContainers, p.Spec.Containers)
	for delay := podTick; pause(ctx, delay); {
		switch _, deleted := p.deletion(); {
		case p.kubelet.isOff(p.Spec.NodeName):
			continue
		case deleted:
			options := fmt.Sprintf("{gracePeriodSeconds: 0, preconditions: {uid: %q}}", p.UID)
			p.note(p.kubelet.api.call(http.MethodDelete, inNamespace+"pods/"+p.Name, options, nil))
			return
		case len(pending) == 0:
			continue
		}

		volumes, err := p.syncVolumes()
		if err != nil {
			p.note(err)
			continue
		}

		err = p.run(ctx, pending[0], volumes)
		p.note(err)
		switch {
		case err == nil && len(pending) > 1:
			pending = pending[1:]
		case p.Spec.RestartPolicy == corev1.RestartPolicyAlways:
			p.report(corev1.PodRunning, false)
			delay = min(2*delay, 4*time.Second)
		case err == nil:
			p.report(corev1.PodSucceeded, false)
			pending = nil
		default:
			p.report(corev1.PodFailed, false)
			pending = nil
		}
	}
}

func (p *kubePod) note(err error) {
	if err != nil {
		fmt.Fprintln(p.log, "kubelet:", err)
	}
}

func (p *kubePod) report(phase corev1.PodPhase, ready bool) {
	const status = `{"metadata": {"uid": %q}, "status": {"phase": %q, "podIP": %[3]q, "podIPs": [{"ip": %[3]q}],
		"conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`
	condition := map[bool]string{true: "True", false: "False"}[ready]
	patch := fmt.Sprintf(status, p.UID, phase, p.address, condition, time.Now().Format(time.RFC3339))
	p.note(p.kubelet.api.call(http.MethodPatch, inNamespace+"pods/"+p.Name+"/status", patch, nil))
	p.ready.Store(ready)
}

var variableReference = regexp.MustCompile(`\$\$|\$\(\w+\)`)

func expandVariables(text string, values map[string]string) string {
	return variableReference.ReplaceAllStringFunc(text, func(reference string) string {
		if value, ok := values[reference]; ok {
			return value
		}
		return reference
	})
}

// prepare returns a container of the pod, and its command.
func (p *kubePod) prepare(spec corev1.Container, volumes map[string]mount) (*container, []string) {
	c := &container{
		name: p.Name, network: p.network,
		environ: slices.Concat(p.image.environ, []string{"KUBERNETES_SERVICE_HOST=" + gateway, "KUBERNETES_SERVICE_PORT=443"}),
		process: process{Root: filepath.Join(p.dir, "root"), Host: p.Name, User: "1000680000:0"}, // as OpenShift chooses it
	}
	if s := p.Spec.SecurityContext; s.RunAsUser != nil {
		c.process.User = fmt.Sprintf("%d:%d", *s.RunAsUser, *s.RunAsGroup)
	}
	for _, m := range spec.VolumeMounts {
		volume := volumes[m.Name]
		volume.Target = m.MountPath
		c.process.Mounts = append(c.process.Mounts, volume)
	}

	values := map[string]string{"$$": "$"}
	for _, e := range spec.Env {
		value := expandVariables(e.Value, values)
		if from := e.ValueFrom; from != nil && from.FieldRef != nil {
			value = p.field(from.FieldRef.FieldPath)
		} else if from != nil {
			value = p.kubelet.seen.Load().secret(from.SecretKeyRef.Name)[from.SecretKeyRef.Key]
		}
		values["$("+e.Name+")"] = value
		c.environ = append(c.environ, e.Name+"="+value)
	}

	if len(spec.Command) == 0 {
		return c, slices.Concat(p.image.image.Entrypoint, p.image.image.Cmd)
	}
	var args []string
	for _, arg := range spec.Command {
		args = append(args, expandVariables(arg, values))
	}
	return c, args
}

// run runs one container until it ends.
func (p *kubePod) run(ctx context.Context, spec corev1.Container, volumes map[string]mount) error {
	c, args := p.prepare(spec, volumes)
	p.main.Store(c)
	var watchers sync.WaitGroup
	defer watchers.Wait()
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	stopping, terminate := context.WithCancel(context.Background())
	defer terminate()

	watchers.Go(func() { p.probe(ctx, spec) })
	watchers.Go(func() { p.stopWhenDeleted(ctx, spec, terminate, kill) })
	watchers.Go(func() {
		for pause(ctx, podTick) && !p.kubelet.isOff(p.Spec.NodeName) {
			p.syncVolumes() // The files of a deleted object stay as they are.
		}
		kill()
	})
	return p.execute(ctx, stopping, args)
}

// execute runs a process of the container. It gets SIGKILL when ctx ends, and SIGTERM when stopping does.
func (p *kubePod) execute(ctx, stopping context.Context, args []string) error {
	cmd := p.main.Load().command(args...)
	cmd.Stdout, cmd.Stderr = p.log, p.log
	if err := cmd.Start(); err != nil {
		return err
	}

	defer context.AfterFunc(ctx, func() { cmd.Process.Kill() })()
	defer context.AfterFunc(stopping, func() { cmd.Process.Signal(syscall.SIGTERM) })()
	return cmd.Wait()
}

func (p *kubePod) stopWhenDeleted(ctx context.Context, spec corev1.Container, terminate, kill func()) {
	defer kill()
	grace, deleted := p.deletion()
	for ; !deleted; grace, deleted = p.deletion() {
		if !pause(ctx, podTick) {
			return
		}
	}

	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	if spec.Lifecycle != nil {
		p.note(p.execute(ctx, ctx, spec.Lifecycle.PreStop.Exec.Command))
	}
	terminate()
	<-ctx.Done()
}

// probe writes the results of the probes into the pod's status. No case gives cause for a restart by the liveness probe.
func (p *kubePod) probe(ctx context.Context, spec corev1.Container) {
	if spec.StartupProbe == nil {
		return
	}
	p.report(corev1.PodRunning, false)
	period := func(probe *corev1.Probe) time.Duration { return time.Duration(probe.PeriodSeconds) * time.Second }
	for started := false; !started && pause(ctx, period(spec.StartupProbe)); {
		started = p.passes(ctx, spec, spec.StartupProbe)
	}

	var unready, dead int32
	for delay := podTick; pause(ctx, delay); delay = period(spec.ReadinessProbe) {
		unready++
		if p.passes(ctx, spec, spec.ReadinessProbe) {
			unready = 0
		}
		if (unready == 0 && !p.ready.Load()) || unready == spec.ReadinessProbe.FailureThreshold {
			p.report(corev1.PodRunning, unready == 0)
		}

		dead++
		if _, deleted := p.deletion(); deleted || p.passes(ctx, spec, spec.LivenessProbe) {
			dead = 0
		}
		if dead == spec.LivenessProbe.FailureThreshold {
			p.kubelet.t.Errorf("%s fails its liveness probe", p.Name)
		}
	}
}

func (p *kubePod) passes(ctx context.Context, spec corev1.Container, probe *corev1.Probe) bool {
	timeout := time.Duration(probe.TimeoutSeconds) * time.Second
	if probe.Exec != nil {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return p.execute(ctx, ctx, probe.Exec.Command) == nil
	}

	get := probe.HTTPGet
	at := slices.IndexFunc(spec.Ports, func(port corev1.ContainerPort) bool { return port.Name == get.Port.StrVal })
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // as a kubelet's
	client := http.Client{Timeout: timeout, Transport: transport}
	resp, err := client.Get(fmt.Sprintf("%s://%s:%d%s", get.Scheme, p.address, spec.Ports[at].ContainerPort, get.Path))
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}
