// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client/keepoffsets"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestAConsumerWithAnAssignmentAsksToKeepItsOffsets(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, options()...)
	b.Topic("t", 1)
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr())))
	defer cl.Close()
	c := startProxy(t, b).with(jsonV2)
	c.want("POST /consumers/g", `{"name":"i","format":"json"}`, 200)
	c.want("POST "+instance+"/assignments", t0, 204)

	// The test's own request succeeds only if that of the gateway has taken the one failure.
	await.True(t, "the gateway's request", func() bool {
		b.Fail(kmsg.Heartbeat, kerr.GroupAuthorizationFailed, 1)
		c.want("GET "+instance+"/records?timeout=1", "", 200)
		_, err := keepoffsets.Ask(t.Context(), cl, "g")
		return err == nil
	})
}
