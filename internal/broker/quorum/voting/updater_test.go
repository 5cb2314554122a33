// SPDX-License-Identifier: Apache-2.0

package voting

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/config"
)

// unchanged is a quorum that refuses changes.
type unchanged struct {
	Quorum
	voter quorum.Voter
}

func (u unchanged) Membership() *quorum.Membership {
	return &quorum.Membership{Voters: []quorum.Voter{u.voter}, Self: true}
}

func (u unchanged) ChangeVoters(context.Context, quorum.VoterChange) error {
	return errors.New("a change was requested")
}

// The voters have no security protocols: a listener with TLS is no reason to change them.
func TestVotersOfTLSListenerStay(t *testing.T) {
	at := func(p int16) quorum.Voter {
		return quorum.Voter{ID: 1, Endpoints: []meta.Endpoint{{Listener: "C", Host: "h", Port: 1, Protocol: p}}}
	}
	v := Updater{cfg: UpdaterConfig{
		Changes:  New(Config{NodeID: 1, Quorum: unchanged{voter: at(0)}, Leader: func() (int32, bool) { return 1, true }}),
		Settings: func() *config.Broker { return &config.Broker{} },
		Self:     func() quorum.Voter { return at(1) },
		Register: func(context.Context) error { return nil },
	}}
	if err := v.check(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestANewControllerRegistersSoonAfterTheElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var elected atomic.Bool
		var attempts atomic.Int32
		v := StartUpdater(UpdaterConfig{
			Changes:      New(Config{NodeID: 1, Quorum: unchanged{}, Leader: func() (int32, bool) { return 1, elected.Load() }}),
			Settings:     func() *config.Broker { return &config.Broker{} },
			Self:         func() quorum.Voter { return quorum.Voter{} },
			HasDuplicate: func(context.Context) bool { return false },
			Register: func(context.Context) error {
				attempts.Add(1)
				return nil
			},
		})
		defer v.Close()

		time.Sleep(checkInterval / 10)
		elected.Store(true)
		time.Sleep(checkInterval / 10)
		if attempts.Load() == 0 {
			t.Error("the controller waits for its next check before it registers")
		}

		time.Sleep(eagerChecks * checkInterval)
		attempts.Store(0)
		time.Sleep(10 * checkInterval)
		if n := attempts.Load(); n != 10 {
			t.Errorf("got %d attempts in ten later checks, want 10", n)
		}
	})
}
