// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect"
	"gregor/internal/service/connect/plan"
	"gregor/internal/service/connect/store"
	"gregor/internal/testing/assert"
)

func TestWhatARequestWaitsFor(t *testing.T) {
	const rebalancing = "error: 409 Request cannot be completed because a rebalance is expected"
	for _, c := range []struct {
		what    string
		change  func(*membership)
		settled bool
		waits   time.Duration
		want    string
	}{
		{"the leader", func(*membership) {}, true, 0, ""},
		{"a follower", func(m *membership) { m.leader, m.leaderURL = false, "http://leader/" }, false, 0, "error: for the worker at http://leader/"},
		{"a rebalance", func(m *membership) { m.stable = false }, false, rebalanceWait, rebalancing},
		{"the first rebalance", func(m *membership) { m.stable, m.generation = false, 0 }, false, longWait, rebalancing},
		{"a worker outside its group", func(m *membership) { m.stable, m.excluded = false, errors.New("no class") }, false, 0, "error: not in its group: no class"},
		{"stopping jobs that do not matter", func(m *membership) { m.revoking = true }, false, 0, ""},
		{"stopping jobs", func(m *membership) { m.revoking = true }, true, longWait, rebalancing},
		{"an assignment from before the last change", func(m *membership) { m.configOffset = 0 }, true, longWait, rebalancing},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, began := newLeader(t).withConnector(), time.Now()
			h.changeMembership(c.change)
			_, err := h.awaitLeader(t.Context(), c.settled)
			assert.Result(t, c.what, "", withStatus(err), c.want)
			assert.Equal(t, "the wait for "+c.what, time.Since(began), c.waits)
		})
	}
}

func TestLeaderThatIsDeposedWhileItWaitsWritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newLeader(t).withConnector()
		h.writing <- struct{}{}
		result := make(chan error)
		go func() { result <- h.Delete(t.Context(), "c") }()
		synctest.Wait()

		h.changeMembership(func(m *membership) { m.leader = false })
		<-h.writing
		assert.Equal(t, "the error", <-result, error(errRebalancing))
		assert.Equal(t, "the records", h.configTopic.takeKeys(), "")
	})
}

func TestCallOfTheLeaderOutlastsAnElection(t *testing.T) {
	for outage, want := range map[time.Duration]string{0: "", 20 * time.Second: "", time.Minute: "error: connection refused"} {
		synctest.Test(t, func(t *testing.T) {
			h, began := newLeader(t), time.Now()
			h.Settings["session.timeout.ms"] = "10000"
			local := func() error { return &WrongWorkerError{"http://leader/"} }
			err := h.callLeader(t.Context(), local, func(url string, _ store.SessionKey) error {
				assert.Equal(t, "the address", url, "http://leader/")
				if time.Since(began) < outage {
					return errors.New("connection refused")
				}
				return nil
			})
			assert.Result(t, "a call during an outage of "+outage.String(), "", err, want)
		})
	}
}

func TestHealth(t *testing.T) {
	for _, c := range []struct {
		what       string
		startup    startup
		membership membership
		started    bool
		want       string
	}{
		{"a worker without connectors", startup{idle: true}, membership{}, true, ""},
		{"a worker that starts", startup{}, membership{}, false, "error: it is reading its topics"},
		{"a start that fails", startup{err: errUnusableTopic}, membership{}, false, "error: unusable internal topic"},
		{"the first rebalance", startup{ready: true}, membership{}, false, "error: it is waiting for a rebalance"},
		{"a later rebalance", startup{ready: true}, membership{generation: 1}, true, "error: it is waiting for a rebalance"},
		{"a worker outside its group", startup{ready: true}, membership{excluded: errors.New("no class")}, true, "error: no class"},
		{"a loop of jobs that hangs", startup{ready: true}, membership{stable: true}, true, "error: deadline exceeded"},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newLeader(t)
			h.startup.Store(c.startup)
			h.membership.Store(c.membership)
			started, err := h.Health(t.Context())
			assert.Result(t, "the health of "+c.what, "", err, c.want)
			assert.Equal(t, "whether "+c.what+" counts as started", started, c.started)
		})
	}
}

func TestWorkerStaysOutOfAGroupThatItWouldHarm(t *testing.T) {
	const ours, javas = clientIDPrefix + otherID, "connect-1"
	for _, c := range []struct {
		what, protocolType, protocol string
		otherClient, ownMember       string
		config                       connect.Config
		want                         string
	}{
		{"a group of our workers", plan.ProtocolType, plan.Sessioned, ours, "", validConfig, ""},
		{"a group of consumers", "consumer", "range", "app", "", validConfig, "error: choose another group.id"},
		{"the eager protocol", plan.ProtocolType, "default", javas, "", validConfig, "error: the eager protocol"},
		{"its own address before it joins", plan.ProtocolType, plan.Sessioned, clientIDPrefix + ownID, "", validConfig, "error: advertises own:1 too"},
		{"its own address with a lower member id", plan.ProtocolType, plan.Sessioned, clientIDPrefix + ownID, "n", validConfig, "error: advertises own:1 too"},
		{"its own address with a higher member id", plan.ProtocolType, plan.Sessioned, clientIDPrefix + ownID, "l", validConfig, ""},
		{"itself", plan.ProtocolType, plan.Sessioned, clientIDPrefix + ownID, "m", validConfig, ""},
		{"Java workers without a foreign class", plan.ProtocolType, plan.Sessioned, javas, "", validConfig, ""},
		{"Java workers with a foreign connector", plan.ProtocolType, plan.Sessioned, javas, "", validConfig.With("connector.class", "a.B"), "error: needs the class a.B"},
		{"Java workers with a foreign predicate", plan.ProtocolType, plan.Sessioned, javas, "", validConfig.With("predicates", "p").With("predicates.p.type", "a.P"), "error: needs the class a.P"},
		{"Java workers with a class from a provider", plan.ProtocolType, plan.Sessioned, javas, "", validConfig.With("key.converter", "${env:K}"), ""},
		{"our workers with a foreign connector", plan.ProtocolType, plan.Sessioned, ours, "", validConfig.With("connector.class", "a.B"), ""},
	} {
		h := newLeader(t)
		h.storeConfigs(store.ConnectorRecord("c", c.config, ""))
		g := kmsg.DescribeGroupsResponseGroup{
			ProtocolType: c.protocolType, Protocol: c.protocol,
			Members: []kmsg.DescribeGroupsResponseGroupMember{{MemberID: "m", ClientID: c.otherClient}},
		}
		assert.Result(t, c.what, "", h.harmTo(g, c.ownMember), c.want)
	}
}

func TestLifetimeOfASessionKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newLeader(t)
		h.Settings["inter.worker.key.generation.algorithm"] = "HmacSHA256"
		for _, c := range []struct {
			what, algorithm, ttl string
			want                 time.Duration
		}{
			{"no key", "", "3600000", 0},
			{"a key of another algorithm", "HmacSHA1", "0", 0},
			{"a key that never expires", "HmacSHA256", "0", math.MaxInt64},
			{"a key of ten minutes", "HmacSHA256", "3600000", 50 * time.Minute},
		} {
			h.Settings["inter.worker.key.ttl.ms"] = c.ttl
			key := store.SessionKey{Algorithm: c.algorithm, Created: time.Now().Add(-10 * time.Minute).UnixMilli()}
			assert.Equal(t, "the lifetime of "+c.what, h.keyLifetime(key), c.want)
		}
	})
}
