// SPDX-License-Identifier: Apache-2.0

package voting

import (
	"context"
	"errors"
	"testing"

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
