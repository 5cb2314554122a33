// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"strings"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
)

// The cluster is new, so it has no group coordinator at the first command.
func TestANamedGroupThatDoesNotExistGetsAWarning(t *testing.T) {
	t.Parallel()
	root := terminal{T: t, flags: "-b " + brokertest.Start(t).Addr()}
	file := func(groups string) string {
		return "topics: [{name: jobs, config: {gregor.retention.groups: '" + groups + "'}}]"
	}
	root.expect(file("wrokers"), "apply -f - --dry-run", true, "warning: There is no group wrokers.")
	root.expect(file("wrokers"), "apply -f -", true, "warning: There is no group wrokers.")
	root.expect(file("wrokers,audit"), "apply -f -", true, "warning: There is no group audit.")
	again := root.expect(file("wrokers,audit"), "apply -f -", true, "Nothing to change.")
	assert.Equal(t, "warnings without a change", strings.Count(again, "warning:"), 0)
}

func TestAQueueWithoutCopiesGetsAWarning(t *testing.T) {
	t.Parallel()
	root := terminal{T: t, flags: "-b " + brokertest.Start(t).Addr()}
	const file = `{topics: [{name: jobs, config: {gregor.retention.groups: w, gregor.retention.finished.ms: 1h}}],
		groups: [{name: w, config: {errors.deadletterqueue.topic.name: dlq.jobs}}]}`
	root.expect(file, "apply -f - --dry-run", true, "warning: The dead letters of group w have no copies")
}
