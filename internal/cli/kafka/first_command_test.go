// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"strings"
	"testing"

	"gregor/broker/brokertest"
)

// The first request for a coordinator creates the topic of its records, and is answered with
// COORDINATOR_NOT_AVAILABLE. Tools must ask again.
func TestFirstCommandOfAClusterWaitsForItsCoordinator(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"kafka-transactions describe --transactional-id x": "could not be found",
		"kafka-consumer-groups --describe --group g":       "Group g not found",
		"kafka-share-groups --describe --group g":          "Group g not found",
		"kafka-streams-groups --describe --group g":        "Group g not found",
	} {
		b := brokertest.Start(t)
		words := strings.Fields(line)
		out, complaints, _ := run(t, words[0], append([]string{"--bootstrap-server", b.Addr()}, words[1:]...)...)
		if !strings.Contains(out+complaints, want) {
			t.Errorf("%s prints %q, want %q", line, out+complaints, want)
		}
	}
}
