// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package kubernetes

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// The tests name a block of commands, or a command within a sentence, by its first words.
const (
	createSecrets  = "kubectl create namespace kafka"
	installChart   = "helm upgrade --install gregor release/helm/gregor -f values.yaml --wait"
	replaceVolume  = "kubectl delete pvc data-gregor-1"
	enlargeVolumes = "kubectl patch pvc"
	addJournal     = "kubectl delete statefulset gregor --cascade=orphan"
	applyManifest  = "kubectl apply -f gregor.yaml"
	takeOwnership  = "helm upgrade --install gregor release/helm/gregor -f values.yaml --take-ownership"
)

var (
	blockPattern = regexp.MustCompile("(?s)```sh\n(.*?)```")
	spanPattern  = regexp.MustCompile("`([^`\n]+)`")
)

func fileText(path string) string { return string(assert.Must(os.ReadFile(path))) }

func inGuide(pattern *regexp.Regexp) (commands []string) {
	for _, match := range pattern.FindAllStringSubmatch(fileText("../../docs/guide/kubernetes.md"), -1) {
		commands = append(commands, strings.TrimSpace(match[1]))
	}
	return commands
}

// guide returns the guide's commands that begin with these words, for the namespace of this release.
func (r *release) guide(t *testing.T, words string) string {
	t.Helper()
	for _, commands := range slices.Concat(inGuide(blockPattern), inGuide(spanPattern)) {
		if strings.HasPrefix(commands, words) {
			return strings.NewReplacer("namespace kafka", "namespace "+r.namespace, ".kafka.svc", "."+r.namespace+".svc").Replace(commands)
		}
	}
	t.Fatalf("the guide has no command that begins with %q", words)
	return ""
}

func TestGuide(t *testing.T) {
	tested := []string{createSecrets, installChart, replaceVolume, enlargeVolumes, addJournal, applyManifest, takeOwnership}
	for _, block := range inGuide(blockPattern) {
		if !slices.ContainsFunc(tested, func(words string) bool { return strings.HasPrefix(block, words) }) {
			t.Errorf("no test runs these commands of the guide:\n%s", block)
		}
	}
}
