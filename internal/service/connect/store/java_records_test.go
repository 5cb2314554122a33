// SPDX-License-Identifier: Apache-2.0

package store

import (
	"log/slog"
	"testing"

	"gregor/internal/testing/assert"
)

func TestJavaRecords(t *testing.T) {
	claim, report := JavaClaim{Type: "sink"}, JavaReport{State: JavaReady}
	authority := JavaAuthority{Certificate: []byte{1}, Key: []byte{2}}
	configs := NewConfigs(slog.New(slog.DiscardHandler), nil, nil)
	configs.Apply([]Record{claim.Record("c"), report.Record("w"), authority.Record(), {Key: "java-connector-c", Value: []byte("[")}})
	before := configs.Load()

	configs.Apply([]Record{JavaClaimTombstone("c"), JavaReportTombstone("w"), {Key: "java-authority"}, {Key: "java-other"}})
	assert.Equal(t, "before", before.Java, Java{map[string]JavaClaim{"c": claim}, map[string]JavaReport{"w": report}, authority})
	assert.Equal(t, "after", configs.Load().Java, Java{Claims: map[string]JavaClaim{}, Reports: map[string]JavaReport{}})
	assert.Equal(t, "the offset that calls for a rebalance", configs.Load().JobsOffset, -1)
}
