// SPDX-License-Identifier: Apache-2.0

package join

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestTheAddressOfAVoter(t *testing.T) {
	settings := &config.Broker{
		ControllerListenerNames: []string{"CONTROLLER"},
		QuorumVoters:            []config.Voter{{ID: 1, Addr: "configured:9093"}},
	}
	at := func(listener, host string) meta.Endpoint {
		return meta.Endpoint{Listener: listener, Host: host, Port: 9093}
	}
	for name, c := range map[string]struct {
		id        int32
		endpoints []meta.Endpoint
		want      string
	}{
		"the settings go first":      {1, []meta.Endpoint{at("CONTROLLER", "stored")}, "configured:9093"},
		"the controllers' listener":  {2, []meta.Endpoint{at("OTHER", "wrong"), at("CONTROLLER", "stored")}, "stored:9093"},
		"an IPv6 address":            {2, []meta.Endpoint{at("CONTROLLER", "::1")}, "[::1]:9093"},
		"a voter without an address": {2, nil, "error: controller 2 has no endpoint"},
	} {
		got, err := VoterAddr(settings, quorum.Voter{ID: c.id, Endpoints: c.endpoints})
		assert.Result(t, name, got, err, c.want)
	}
}

func TestTheListenerOfControllers(t *testing.T) {
	for want, names := range map[string][]string{"FIRST": {"FIRST", "SECOND"}, "INTERNAL": nil} {
		got := ControllerListener(&config.Broker{ControllerListenerNames: names, InterBrokerListener: "INTERNAL"})
		assert.Equal(t, "the listener", got, want)
	}
}

func TestTheLengthOfATick(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct{ election, fetch, want time.Duration }{
		"Kafka's defaults":        {1000 * ms, 2000 * ms, 50 * ms},
		"a shorter fetch timeout": {1000 * ms, 400 * ms, 20 * ms},
		"the lower bound":         {10 * ms, 10 * ms, 5 * ms},
	} {
		assert.Equal(t, name, ElectionTick(config.Quorum{ElectionTimeout: c.election, FetchTimeout: c.fetch}), c.want)
	}
}

func TestAPathInInstructionsIsOneShellWord(t *testing.T) {
	for path, want := range map[string]string{
		"/var/lib/gregor-1": "/var/lib/gregor-1",
		"/my data":          "'/my data'",
		"/$HOME":            "'/$HOME'",
		"/it's":             `'/it'\''s'`,
	} {
		assert.Equal(t, "the word for "+path, shellWord(path), want)
	}
}
