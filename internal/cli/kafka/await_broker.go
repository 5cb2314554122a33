// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/wait"
)

// waitVariable is true in the container image. Compose files start a tool together with its broker, and rely on
// Java's client to try until default.api.timeout.ms is over.
const waitVariable = "TOOLS_WAIT_FOR_BROKER"

// awaitBroker returns when a broker accepts connections or the time is up. The tool's first request reports any failure.
func awaitBroker(cl *kgo.Client) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, cl.OptValue(kgo.RetryTimeout).(time.Duration))
	defer cancel()

	unreachable := func(err error) bool {
		var op *net.OpError
		return errors.As(err, &op) && op.Op == "dial"
	}
	_ = wait.Retry(ctx, wait.Backoff{First: 50 * time.Millisecond, Longest: time.Second}, unreachable, func() error { return cl.Ping(ctx) })
}
