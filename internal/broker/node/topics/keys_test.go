// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"fmt"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestConditionHeadersAreReservedFromTheirLevelOn(t *testing.T) {
	t.Parallel()
	settings := assert.Must(config.Load(config.Options{Hostname: "box"}))
	noSchemas := func(string, config.SchemaChecks) func(batch.View) error { return nil }
	for level, want := range map[int16]bool{meta.KeysLevel - 1: true, meta.KeysLevel: false} {
		img := imageOf(t, meta.FeatureRecord{Name: meta.GregorVersion, Level: level}).Load()
		got := ReplicaConfig(settings.Broker(), img, "t", noSchemas).StoresConditionHeaders
		assert.Equal(t, fmt.Sprint("the headers are stored at level ", level), got, want)
	}
}
