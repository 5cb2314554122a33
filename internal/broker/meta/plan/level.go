// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

// checkLevel refuses a request that needs a higher level of gregor.version than the one in force.
func checkLevel(img *meta.Image, level int16) error {
	if img.Level() >= level {
		return nil
	}
	return fail(kerr.UnsupportedVersion, "The cluster is at level %d of %s, and this request needs %d. When all nodes run this version, use: kafka-features upgrade --feature %s=%d",
		img.Level(), meta.GregorVersion, level, meta.GregorVersion, level)
}
