// SPDX-License-Identifier: Apache-2.0

package server

import (
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestTheVolumeWarningCoversTheJournalOfABroker(t *testing.T) {
	t.Parallel()
	dir := realDir(t.TempDir())
	assert.Equal(t, "a broker", dataDirs(&config.Broker{IsBroker: true, JournalDir: dir}).Journal, dir)
	assert.Equal(t, "without the setting", dataDirs(&config.Broker{IsBroker: true}).Journal, "")
	assert.Equal(t, "a controller", dataDirs(&config.Broker{JournalDir: dir}).Journal, "")
}
