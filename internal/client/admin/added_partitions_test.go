// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	. "gregor/internal/client/admin"
	"gregor/internal/testing/assert"
)

func TestOnlyABrokerThatSaysSoStartsAddedPartitions(t *testing.T) {
	f := start(t)
	assert.Equal(t, "with the tag", assert.Must(StartsAddedPartitions(f.ctx, f.cl)), true)

	// Version 2 has no tagged fields, so the broker answers like one that ignores the tag.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.ListGroups.Int16(), 2)
	assert.Equal(t, "without the tag", assert.Must(StartsAddedPartitions(f.ctx, f.connect(kgo.MaxVersions(versions)))), false)
}
