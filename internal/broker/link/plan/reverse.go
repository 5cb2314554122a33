// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/linkstatus"
)

// CopyOf returns the mirror of one of this cluster's topics among the links of another cluster, or nil.
func CopyOf(img *meta.Image, t *meta.Topic, theirs []linkstatus.Link) *linkstatus.Mirror {
	for i := range theirs {
		m := theirs[i].Mirror(t.Name)
		if m != nil && theirs[i].SourceCluster == img.ClusterID() && m.SourceID == meta.FormatUUID(t.ID) {
			return m
		}
	}
	return nil
}

// CompareWithPromotion tells whether a topic, which is read-only by now, ends where the copy of it has ended in the other
// cluster. Then it can become a mirror in place. If not, skipped says why.
func CompareWithPromotion(t *meta.Topic, promoted *linkstatus.Mirror, progress []Progress) (skipped *linkstatus.Skipped) {
	skipped = &linkstatus.Skipped{Name: t.Name}
	differs := t.Len() != len(promoted.Ends)
	for i := range t.Len() {
		p := at(progress, i)
		if !p.Known || !p.ReadOnly || p.Committed < p.End {
			skipped.Reason = fmt.Sprintf("It is being compared with its promoted copy; partition %d is not ready for that yet.", i)
			skipped.Pending = true
			return skipped
		}
		copied := linkstatus.End{Epoch: -1}
		if i < len(promoted.Ends) {
			copied = promoted.Ends[i]
		}
		if p.End > copied.Offset {
			skipped.NeverCopied = append(skipped.NeverCopied, linkstatus.Range{Partition: int32(i), From: copied.Offset, To: p.End})
		}
		differs = differs || p.End != copied.Offset || (copied.Epoch >= 0 && p.End > p.Start && p.LastEpoch != copied.Epoch)
	}
	if !differs {
		return nil
	}
	skipped.Reason = "It differs from its promoted copy, and is read-only now."
	if len(skipped.NeverCopied) > 0 {
		skipped.Reason += " These were never copied: " + linkstatus.RangesText(skipped.NeverCopied) + "."
	}
	skipped.Reason += " Save what you need with gregor consume and delete the topic; the link then copies it anew."
	return skipped
}
