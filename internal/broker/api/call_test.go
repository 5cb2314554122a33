// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A request knows who asks, from where and by which listener, and reading that
// allocates nothing. Not parallel: it counts allocations.
func TestCallIdentity(t *testing.T) {
	var who [3]string
	var allocations float64
	_, dial := serve(t, []Route{On(kmsg.Heartbeat, 0, 4, func(_ context.Context, c *Call, _ *kmsg.HeartbeatRequest) (kmsg.Response, error) {
		allocations = testing.AllocsPerRun(100, func() { who = [3]string{c.Principal(), c.Host(), c.Listener()} })
		return kmsg.NewPtrHeartbeatResponse(), nil
	})})
	dial().ask(kmsg.NewPtrHeartbeatRequest())
	if want := [3]string{"User:ANONYMOUS", "/127.0.0.1", "PLAINTEXT"}; who != want || allocations != 0 {
		t.Errorf("%v with %v allocations, want %v without", who, allocations, want)
	}
}
