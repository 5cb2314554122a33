// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/meta/plan"
)

// timeoutRetryPause is the pause before a request of the start is sent again.
const timeoutRetryPause = 50 * time.Millisecond

// patientController repeats the requests of a broker's start that time out, until their context ends. A controller whose disk
// stalls answers every request with REQUEST_TIMED_OUT, long before initial.broker.registration.timeout.ms is over. Repeating
// these requests does no harm. The registration has a loop of its own.
type patientController struct{ *controllerapi.Client }

func (c patientController) CatchUp(ctx context.Context) error {
	return retryTimeouts(ctx, c.Client.CatchUp)
}

func (c patientController) RaiseLeaderEpochs(ctx context.Context, asked []plan.PartitionAtEpoch) error {
	return retryTimeouts(ctx, func(ctx context.Context) error { return c.Client.RaiseLeaderEpochs(ctx, asked) })
}

func retryTimeouts(ctx context.Context, request func(context.Context) error) error {
	for {
		err := request(ctx)
		if !errors.Is(err, kerr.RequestTimedOut) || wait.Sleep(ctx, timeoutRetryPause) != nil {
			return err
		}
	}
}
