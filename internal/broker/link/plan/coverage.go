// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/linkstatus"
)

// SourceLinks returns the source's own links, or none if it does not tell. It is called only when they matter.
type SourceLinks func() []linkstatus.Link

// CopiedBack returns the source's mirror of one of this cluster's topics, unless that is from before the topic was
// last copied here. Each end of a copy adds a barrier, so the later copy ends at the higher offset.
func CopiedBack(img *meta.Image, t *meta.Topic, theirs []linkstatus.Link) *linkstatus.Mirror {
	m := CopyOf(img, t, theirs)
	if m != nil && m.State.Writable() && len(m.Ends) > 0 && m.Ends[0].Offset < img.ImportedPartition(t.ID, 0).End {
		return nil
	}
	return m
}

// MarkMissing marks the skipped topics whose records this cluster should have and does not get.
func MarkMissing(img *meta.Image, s *Selector, skipped []linkstatus.Skipped, theirs SourceLinks) {
	for i := range skipped {
		topic := &skipped[i]
		covered, _ := s.Topic(topic.Name)
		var theirCopy *linkstatus.Mirror
		if t := img.Topic(topic.Name); t != nil && (covered || s.link.Reverse) {
			theirCopy = CopyOf(img, t, theirs())
		}

		switch other := siblingLink(img, s.link.Name, topic.Name); {
		case topic.Reason == wasDeleted:
		case other != "" && (img.Importing(topic.Name) || theirCopy == nil):
			topic.Reason = "It belongs to link " + other + "."
		case theirCopy != nil && !theirCopy.State.Writable():
			topic.Reason = "The source still has it as a mirror of this cluster's topic."
		case theirCopy != nil && !covered:
			topic.Missing = true
			topic.Reason += " It was copied to the source and takes writes there, so add it with gregor link alter."
		default:
			topic.Missing = covered
		}
	}
}

// Superseded returns the topics whose copy has ended, and which have since moved back to the source or were created anew there.
func Superseded(img *meta.Image, link string, source *Cluster, s *Snapshot, theirs SourceLinks) (skipped []linkstatus.Skipped) {
	for _, x := range img.Mirrors(link) {
		own := img.TopicByID(x.Topic)
		t := source.Topics[own.Name]
		if x.Phase != meta.ImportEnded || t == nil || t.Err != nil || (t.ID == SourceTopicID(img, x) && !s.Reversed[x.Topic]) {
			continue
		}

		topic := linkstatus.Skipped{Name: own.Name, Missing: true}
		switch m := CopiedBack(img, own, theirs()); {
		case m == nil:
			topic.Reason = "Its copy has ended, and the source has a new topic of this name. A forgotten producer may have created it."
		case m.State.Writable():
			topic.Reason = "It has moved back to the source. Delete this link; for a standby, create it again with --reverse."
		default:
			continue
		}
		skipped = append(skipped, topic)
	}
	return skipped
}

// skippedNow returns the skipped topics under the link's present patterns. What rounds have found is lost in a restart, and ages
// while the link is paused. The metadata still shows which topics the link covers without copying them.
func skippedNow(img *meta.Image, link *meta.Link, f *Findings) []linkstatus.Skipped {
	skipped := slices.Concat(f.Skipped, f.Superseded)
	selector, err := NewSelector(link, f.Services)
	if err != nil {
		return skipped
	}
	selector = selector.among(func(topic string) bool { return img.Topic(topic) != nil })
	skipped = slices.DeleteFunc(skipped, func(s linkstatus.Skipped) bool {
		covered, reason := selector.Topic(s.Name)
		return s.Missing && !covered && reason == ""
	})
	if f.LastContact != 0 && !link.Paused {
		return skipped
	}

	listed := map[string]bool{}
	for _, s := range skipped {
		listed[s.Name] = true
	}
	for t := range img.Topics() {
		if covered, _ := selector.Topic(t.Name); covered && img.Import(t.ID) == nil && !listed[t.Name] {
			skipped = append(skipped, linkstatus.Skipped{
				Name: t.Name, Missing: true, Pending: true,
				Reason: "It exists here and is no mirror. Whether the source has a topic of this name is unknown.",
			})
		}
	}
	return skipped
}
