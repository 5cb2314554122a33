// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A command can finish while its client is still authenticating to another broker.
func TestAConnectionThatTheClientGivesUpIsNotReported(t *testing.T) {
	for err, want := range map[error]bool{io.EOF: true, context.Canceled: false, kgo.ErrClientClosed: false} {
		var warnings strings.Builder
		reports := dialReports{warnings: &warnings}
		reports.OnBrokerConnect(kgo.BrokerMetadata{NodeID: 3}, 0, nil, err)

		if got := warnings.Len() > 0; got != want {
			t.Errorf("a warning for the error %q: got %t, want %t", err, got, want)
		}
	}
}
