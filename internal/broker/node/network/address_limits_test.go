// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestLimitsApplyToEverySpellingOfAnAddress(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	lookups := 0
	lookup := func(_ context.Context, _, host string) ([]netip.Addr, error) {
		lookups++
		if host != "app" {
			return nil, errors.New("no such host")
		}
		return []netip.Addr{netip.MustParseAddr("::ffff:10.0.0.1"), netip.MustParseAddr("10.0.0.2")}, nil
	}
	limits := &AddressLimits{Lookup: lookup, Log: slog.New(slog.NewTextHandler(&log, nil))}
	b := &config.Broker{}
	b.Network.MaxPerIPOverrides = map[string]int{"app": 1, "10.0.0.2": 2, "0:0:0:0:0:0:0:1": 3, "FE80::A": 4, "gone": 5}

	for range 2 {
		assert.Equal(t, "the limits", limits.Of(b).PerIP, map[string]int{"10.0.0.1": 1, "10.0.0.2": 2, "::1": 3, "fe80::a": 4})
	}
	assert.Equal(t, "lookups", lookups, 2)
	assert.Equal(t, "warnings about the unknown host", strings.Count(log.String(), "host=gone"), 1)
	assert.Equal(t, "limits after the setting is removed", len(limits.Of(&config.Broker{}).PerIP), 0)
}
