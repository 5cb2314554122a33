// SPDX-License-Identifier: Apache-2.0

package link

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	metaplan "gregor/internal/broker/meta/plan"
)

func TestUnusualFailureOfABarrierIsLoggedOnce(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	w := &barrierWriter{log: slog.New(slog.NewTextHandler(&out, nil)), failed: map[metaplan.PartitionAtEpoch]bool{}}
	for _, err := range []error{kerr.NotEnoughReplicas, kerr.KafkaStorageError, kerr.KafkaStorageError} {
		w.logFailure(metaplan.PartitionAtEpoch{}, "t", err)
	}
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, kerr.KafkaStorageError.Message) {
		t.Errorf("logged %q, want one line with the storage error", got)
	}
}
