// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	. "gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/testing/assert"
)

func TestQuorum(t *testing.T) {
	f := start(t)
	p, err := AskQuorum(f.ctx, f.cl)
	f.check(err)
	facts := QuorumFacts(p)
	assert.Equal(t, "leader", facts.Leader, 1)
	assert.Equal(t, "voters", len(facts.Voters), 1)

	f.Fail(kmsg.DescribeQuorum, kerr.NotLeaderForPartition, 1)
	_, err = AskQuorum(f.ctx, f.cl.Broker(1))
	isError(t, "asking during an election", err, ErrNoController)

	port, err := TryPort(f.ctx, f.Addr(), time.Minute)
	f.check(err)
	assert.Equal(t, "the port of a running broker", port, diagnose.Accepts)
}
