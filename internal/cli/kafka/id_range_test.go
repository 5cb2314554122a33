// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"strings"
	"testing"
)

// Cut to the size of its field, each of these numbers is 1. With --help at the end, no tool gets as far as connecting.
func TestIDsBeyondTheirFieldsAreRefused(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"kafka-cluster unregister --id 4294967297",
		"kafka-cluster unregister-controller --id 4294967297",
		"kafka-metadata-quorum --bootstrap-server= remove-controller --controller-id 4294967297",
		"kafka-features --bootstrap-server= describe --node-id 4294967297",
		"kafka-transactions --bootstrap-server= describe-producers --broker-id 4294967297",
		"kafka-transactions --bootstrap-server= describe-producers --partition 4294967297",
		"kafka-transactions --bootstrap-server= abort --partition 4294967297",
		"kafka-transactions --bootstrap-server= abort --producer-epoch 65537",
		"kafka-transactions --bootstrap-server= abort --coordinator-epoch 4294967297",
		"kafka-transactions --bootstrap-server= find-hanging --broker-id 4294967297",
		"kafka-transactions --bootstrap-server= find-hanging --partition 4294967297",
	} {
		words := strings.Fields(line + " --help")
		_, complaints, status := run(t, words[0], words[1:]...)
		if want := "could not convert"; status != 1 || !strings.Contains(complaints, want) {
			t.Errorf("%s: status %d, %q; want 1 and %q", line, status, complaints, want)
		}
	}
}
