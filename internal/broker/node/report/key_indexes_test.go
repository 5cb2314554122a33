// SPDX-License-Identifier: Apache-2.0

package report

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestWhichSettingsMayLoseAcknowledgedRecords(t *testing.T) {
	const unclean = "unclean.leader.election.enable"
	for _, c := range []struct {
		broker string
		own    meta.Settings
		want   bool
	}{
		{"gregor.durable=true", nil, false},
		{"gregor.durable=false", nil, true},
		{"gregor.durable=false", meta.Settings{{Key: "gregor.durable", Value: "true"}}, false},
		{unclean + "=true", nil, true},
		{unclean + "=false", meta.Settings{{Key: unclean, Value: "TRUE"}}, true},
	} {
		b := assert.Must(config.Load(config.Options{Overrides: []string{c.broker}})).Broker()
		if got := mayLoseAcknowledged(c.own, b); got != c.want {
			t.Errorf("%v on a broker with %s: %v, want %v", c.own, c.broker, got, c.want)
		}
	}
}
