// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

// CheckSecurityLevel refuses requests about ACLs, SCRAM credentials and quotas in a cluster that was
// upgraded from a version without them, until its level is raised.
func CheckSecurityLevel(img *meta.Image) error {
	if img.Level() >= meta.SecurityLevel {
		return nil
	}
	return fail(kerr.UnsupportedVersion, "The cluster is at level %d of %s, and this request needs %d. When all nodes run this version, use: kafka-features upgrade --feature %s=%d",
		img.Level(), meta.GregorVersion, meta.SecurityLevel, meta.GregorVersion, meta.SecurityLevel)
}
