// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// knownFields are the fields of a pod that may be set, by the name of their parent. Below other names, all may be.
// Each first line has those that the kubelet of the tests carries out. A second line has those that it leaves to the
// control plane or cannot carry out.
var knownFields = map[string]string{
	"spec": `containers initContainers volumes restartPolicy terminationGracePeriodSeconds securityContext nodeName serviceAccountName
		affinity topologySpreadConstraints tolerations schedulerName priority preemptionPolicy hostname subdomain dnsPolicy
		serviceAccount automountServiceAccountToken enableServiceLinks`,
	"containers":     containerFields + " ports startupProbe readinessProbe livenessProbe lifecycle",
	"initContainers": containerFields,
	"securityContext": `runAsUser runAsGroup fsGroup readOnlyRootFilesystem
		runAsNonRoot fsGroupChangePolicy seccompProfile allowPrivilegeEscalation capabilities`,
	"env":            "name value valueFrom",
	"valueFrom":      "fieldRef secretKeyRef",
	"volumeMounts":   "name mountPath",
	"volumes":        "name persistentVolumeClaim emptyDir configMap secret downwardAPI projected",
	"sources":        "serviceAccountToken configMap",
	"items":          "key path fieldRef",
	"lifecycle":      "preStop",
	"preStop":        "exec",
	"httpGet":        "path port scheme",
	"startupProbe":   probeFields,
	"readinessProbe": probeFields,
	"livenessProbe":  probeFields,
}

const (
	containerFields = `name image command env volumeMounts securityContext
		resources imagePullPolicy terminationMessagePath terminationMessagePolicy`
	probeFields = `exec httpGet periodSeconds timeoutSeconds failureThreshold
		successThreshold terminationGracePeriodSeconds`
)

// checkFieldsKnown keeps the tests from passing by ignoring what a real kubelet would do.
func checkFieldsKnown(spec corev1.PodSpec) error {
	if len(spec.Containers) != 1 || isTrue(spec.EnableServiceLinks) {
		return fmt.Errorf("the test knows only pods with one container and no service links, not %v", spec)
	}

	encoded, err := json.Marshal(spec)
	if err != nil {
		return err
	}
	return checkFields("spec", encoded)
}

func checkFields(parent string, encoded []byte) error {
	if encoded[0] != '[' {
		encoded = fmt.Appendf(nil, "[%s]", encoded)
	}
	var objects []map[string]json.RawMessage
	json.Unmarshal(encoded, &objects) // Other values have no fields.

	known, limited := knownFields[parent]
	for _, object := range objects {
		for name, value := range object {
			if limited && !slices.Contains(strings.Fields(known), name) {
				return fmt.Errorf("the test does not know the field %s.%s", parent, name)
			}
			if err := checkFields(name, value); err != nil {
				return err
			}
		}
	}
	return nil
}

func TestKubeletRefusesUnknownFields(t *testing.T) {
	spec := decodeManifest(t, manifestFile).set.Spec.Template.Spec
	noError(t, checkFieldsKnown(spec))

	spec.Containers[0].VolumeMounts[0].SubPath = "log"
	failsWith(t, checkFieldsKnown(spec), "volumeMounts.subPath")
}
