// SPDX-License-Identifier: Apache-2.0

package peers

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
	"gregor/internal/testing/assert"
)

func TestConnectionsCheckWhomTheyReach(t *testing.T) {
	t.Parallel()
	settings := assert.Must(config.Load(config.Options{Hostname: "one"}))
	live := config.NewLive(settings)
	endpoint := meta.Endpoint{Listener: live.Broker().InterBrokerListener, Host: "two", Port: 9092}
	broker := meta.Broker{ID: 2, Epoch: 1, Endpoints: []meta.Endpoint{endpoint}}
	img, _, err := meta.Empty().With([]meta.Record{meta.BrokerRecord{Broker: broker}})
	assert.NoError(t, err)
	c := New(Config{
		Live: live, Image: func() *meta.Image { return img },
		Handshake: func() discovery.Handshake { return discovery.Handshake{Node: 1, Cluster: "ours", Bootstrapped: true} },
	})

	dir := meta.UUID{2}
	checks := []peer.Check{
		c.ToControllers().To(2).Check, c.peerConfigFor(endpoint.Listener).To(2).Check, c.CheckBrokerAt("two:9092"),
		c.CheckVoter(quorum.RaftID(2, dir)),
	}
	for _, x := range []struct {
		name          string
		reached       discovery.Handshake
		node, asVoter string
	}{
		{"the right node", discovery.Handshake{Node: 2, Directory: dir, Cluster: "ours"}, "proven", "proven"},
		{"another node", discovery.Handshake{Node: 3, Directory: meta.UUID{3}, Cluster: "ours"}, "refused", "refused"},
		{"another cluster", discovery.Handshake{Node: 2, Directory: dir, Cluster: "theirs"}, "refused", "refused"},
		{"another directory", discovery.Handshake{Node: 2, Directory: meta.UUID{9}, Cluster: "ours"}, "proven", "refused"},
		{"not joined yet", discovery.Handshake{Node: 2, Directory: dir}, "unproven", "unproven"},
		{"no permission", discovery.Handshake{Node: 2, Refusal: "denied"}, "unproven", "unproven"},
		{"no permission at another node", discovery.Handshake{Node: 3, Refusal: "denied"}, "refused", "unproven"},
	} {
		var got []string
		for _, check := range checks {
			got = append(got, outcome(check, x.reached.AppendAnswer(nil)))
		}
		assert.Equal(t, x.name, got, []string{x.node, x.node, x.node, x.asVoter})
	}
	assert.Equal(t, "a malformed answer", outcome(checks[0], []byte{7}), "refused")
}

func outcome(check peer.Check, answer []byte) string {
	proven, err := check(func(peer.Request) (peer.Answer, error) { return peer.Answer{Body: answer}, nil })
	switch {
	case err != nil:
		return "refused"
	case proven:
		return "proven"
	}
	return "unproven"
}
