// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/meta/controller"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/testing/assert"
)

// refusingController answers with an error until a time, and then with errAnswered.
type refusingController struct {
	err   error
	until time.Time
}

func (c refusingController) Submit(context.Context, string, controller.Decision) (int64, error) {
	if time.Now().Before(c.until) {
		return 0, c.err
	}
	return 0, errAnswered
}

var errAnswered = errors.New("the answer after the stall")

func TestTheRequestsOfAStartOutlastAStallOfTheController(t *testing.T) {
	t.Parallel()
	requests := map[string]func(patientController, context.Context) error{
		"CatchUp":           patientController.CatchUp,
		"RaiseLeaderEpochs": func(c patientController, ctx context.Context) error { return c.RaiseLeaderEpochs(ctx, nil) },
	}
	for name, request := range requests {
		for _, c := range []struct {
			refusal, want error
			lasts         time.Duration
		}{
			{kerr.RequestTimedOut, errAnswered, 50 * time.Second},
			{kerr.RequestTimedOut, errNoProgress, 70 * time.Second},
			{kerr.ClusterAuthorizationFailed, kerr.ClusterAuthorizationFailed, time.Second},
		} {
			synctest.Test(t, func(t *testing.T) {
				refusing := refusingController{c.refusal, time.Now().Add(c.lasts)}
				service := controllerapi.NewService(refusing, nil, plan.Env{})
				client := controllerapi.New(controllerapi.Config{Local: service})
				defer client.Close()

				timeout := idleTimeout{timeout: time.Minute, busy: func() bool { return false }}
				err := timeout.run(t.Context(), func(ctx context.Context) error { return request(patientController{client}, ctx) })
				assert.Equal(t, fmt.Sprintf("%s, refused for %v: %v is %v", name, c.lasts, err, c.want), errors.Is(err, c.want), true)
			})
		}
	}
}
