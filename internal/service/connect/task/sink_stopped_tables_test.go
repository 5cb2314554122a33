// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/connect"
	"gregor/internal/service/connect/tablesink"
	"gregor/internal/testing/assert"
)

func TestWhenAStoppedTableIsTriedAgain(t *testing.T) {
	usual := assert.Must(connect.Plugin{Settings: limitSettings()}.Configure(nil))
	never, gap := usual.With("gregor.restart", "never"), connect.Permanent(errors.New("gap"))
	for name, c := range map[string]struct {
		config connect.Config
		cause  error
		want   time.Duration
	}{
		"permanent":                 {usual, gap, 5 * time.Minute},
		"permanent, no restarts":    {never, gap, 0},
		"outage, no restarts":       {never, tableOutage{}, time.Minute},
		"out of range":              {usual, kerr.OffsetOutOfRange, time.Second},
		"bad record":                {usual.With(restartAtBadRecord, "false"), &badRecordError{}, 0},
		"bad record, with restarts": {usual.With(restartAtBadRecord, "true"), &badRecordError{}, 5 * time.Minute},
	} {
		assert.Equal(t, name, tableRetryDelay(c.config, &tablesink.TableError{Topic: "t", Err: c.cause}), c.want)
	}
}
