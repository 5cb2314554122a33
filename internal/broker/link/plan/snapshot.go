// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/linkstatus"
)

// Progress is what the leader of a partition in this cluster reports.
type Progress struct {
	Known                         bool  `json:",omitempty"` // the leader has answered
	Start, Stable, Committed, End int64 `json:",omitempty"`
	LastEpoch                     int32 `json:",omitempty"` // this cluster's, of the last record
	ReadOnly                      bool  `json:",omitempty"`

	SourceEnd   int64  `json:",omitempty"` // as last seen; -1: never
	SourceEpoch int32  `json:",omitempty"` // of the source's leader whose log contains this one; -1: none is being copied
	CaughtUp    int64  `json:",omitempty"`
	Reached     bool   `json:",omitempty"` // this leader has reached an end of the source
	Emptied     bool   `json:",omitempty"` // the log has lost all that was copied, and has not reached an end of the source since
	Problem     string `json:",omitempty"`

	// Open has the first offsets of the open transactions, by producer id.
	Open map[int64]int64 `json:",omitempty"`
	// Timestamps is set only on request.
	Timestamps *Timestamps `json:",omitempty"`
}

// Progresses are by topic and partition.
type Progresses map[meta.UUID][]Progress

// TransactionsOpen tells whether a partition has an open transaction.
func (all Progresses) TransactionsOpen() bool {
	for _, partitions := range all {
		if slices.ContainsFunc(partitions, func(p Progress) bool { return p.Stable < p.Committed }) {
			return true
		}
	}
	return false
}

func at(progress []Progress, i int) Progress {
	if i < len(progress) {
		return progress[i]
	}
	return Progress{}
}

// FirstCopyComplete tells whether every partition of a topic has reached an end of its source.
func FirstCopyComplete(t *meta.Topic, progress []Progress) bool {
	return len(progress) >= t.Len() && !slices.ContainsFunc(progress, func(p Progress) bool { return !p.Reached })
}

// WasEmptied tells whether a partition of a mirror has to be copied again, so that the mirror is in its first copy.
func WasEmptied(progress []Progress) bool {
	return slices.ContainsFunc(progress, func(p Progress) bool { return p.Emptied })
}

// Snapshot is the offsets of the source's groups, and the high watermarks that the source had afterwards. The offsets are
// applied only when the mirrors are stable up to those. So no group is ahead of its input, and a program that commits
// after it has produced loses no output in a failover.
type Snapshot struct {
	Taken    int64
	Sync     int64               // Link.SyncsAsked before anything was read
	Draining map[meta.UUID]int64 // Import.Since of the promotions that had begun by then
	Groups   []SourceGroup
	Ends     map[meta.UUID][]Offset // of the mirrors whose topics exist in the source
	Reversed map[meta.UUID]bool     // promoted topics of which the source now has a mirror

	// Ongoing has the producers whose transactions had not begun to end after Groups were read, and before Ends were.
	// No offset of Groups depends on such a transaction, and the markers of their earlier ones are below Ends.
	Ongoing map[int64]bool
	// EndsBefore are the Ends of an earlier snapshot, so they were read before Groups.
	EndsBefore map[meta.UUID][]Offset
	// ShareStarts are the start offsets that share groups were last given.
	ShareStarts ShareStarts
}

// NewSnapshot begins a snapshot. Its caller reads the groups, and then the ends.
func NewSnapshot(img *meta.Image, link *meta.Link, now int64) *Snapshot {
	s := &Snapshot{
		Taken: now, Sync: link.SyncsAsked, Draining: map[meta.UUID]int64{}, Ends: map[meta.UUID][]Offset{}, Reversed: map[meta.UUID]bool{},
	}
	for _, x := range img.Mirrors(link.Name) {
		if x.Phase == meta.ImportDraining {
			s.Draining[x.Topic] = x.Since
		}
	}
	return s
}

// Waits returns why the snapshot's offsets may not be applied yet, or "". hopeless tells that another snapshot is needed.
// Mirrors that are stopped, paused or in their first copy hold back only their own offsets.
func (s *Snapshot) Waits(img *meta.Image, link string, progress Progresses) (reason string, hopeless bool) {
	for _, x := range img.Mirrors(link) {
		t := img.TopicByID(x.Topic)
		begun := x.Copied || x.Phase == meta.ImportDraining || FirstCopyComplete(t, progress[x.Topic])
		if !x.Copies() || x.Paused || x.Stopped != "" || !begun {
			continue
		}
		why, never := s.unreached(t, progress[x.Topic])
		if never {
			return why, true
		}
		if reason == "" {
			reason = why
		}
	}
	return reason, false
}

// ReachedWith tells whether the snapshot would not wait if these producers had been ongoing.
func (s *Snapshot) ReachedWith(ongoing map[int64]bool, img *meta.Image, link string, progress Progresses) bool {
	assumed := *s
	assumed.Ongoing = ongoing
	reason, _ := assumed.Waits(img, link, progress)
	return reason == ""
}

// unreached returns why a mirror is not stable up to the snapshot's ends, or "".
func (s *Snapshot) unreached(t *meta.Topic, progress []Progress) (reason string, hopeless bool) {
	ends, ok := s.Ends[t.ID]
	if !ok {
		return fmt.Sprintf("The ends of %s in the source are not known.", t.Name), true
	}
	for i, end := range ends {
		p := at(progress, i)
		switch {
		case end.Err != nil:
			return fmt.Sprintf("The end of %s-%d in the source is not known: %v", t.Name, i, end.Err), true
		case p.SourceEpoch > end.Epoch && p.SourceEnd < end.Offset:
			return fmt.Sprintf("The source has elected a leader of %s-%d with a lower end.", t.Name, i), true
		case reason != "":
		case !p.Known:
			reason = fmt.Sprintf("%s-%d has no leader here that answers.", t.Name, i)
		case p.SourceEpoch < end.Epoch && p.Problem != "":
			reason = fmt.Sprintf("%s-%d is not being copied. %s", t.Name, i, p.Problem)
		case p.SourceEpoch < end.Epoch:
			reason = fmt.Sprintf("%s-%d is not compared with the source's present leader yet.", t.Name, i)
		case p.Committed < end.Offset:
			reason = fmt.Sprintf("%s-%d is at offset %d, and the source was at %d.", t.Name, i, p.Committed, end.Offset)
		case p.Stable < end.Offset && !s.onlyOngoing(&p, end.Offset):
			reason = openTransaction(t, i, &p) + " The source does not tell whether groups depend on it. End it, or pause that mirror."
		}
	}
	return reason, false
}

func openTransaction(t *meta.Topic, partition int, p *Progress) string {
	return fmt.Sprintf("A transaction of the source is open at offset %d of %s-%d.", p.Stable, t.Name, partition)
}

// onlyOngoing tells whether all transactions that are open before an offset are known to be ongoing.
func (s *Snapshot) onlyOngoing(p *Progress, before int64) bool {
	explained := false
	for producer, first := range p.Open {
		if first < before && !s.Ongoing[producer] {
			return false
		}
		explained = explained || first <= p.Stable
	}
	return explained
}

// GroupCopy is the offsets of a group that may be applied, and what is known of the others.
type GroupCopy struct {
	ID      string
	Share   bool
	Offsets []GroupOffset

	Members bool     `json:"-"` // in the source
	Unread  bool     `json:"-"` // the source has not told its offsets
	Behind  string   `json:"-"` // why offsets are missing that will come
	Lacks   string   `json:"-"` // why offsets are missing that will not
	Mirrors []string `json:"-"` // the topics of Offsets that are not promoted

	// Source is the group as it was read.
	Source SourceGroup `json:"-"`
	// Links are the other links that copy topics of the group from the same source.
	Links []string `json:"-"`
	// Repeats says, by topic, why a share group would get finished records again.
	Repeats map[string]string `json:"-"`
}

// Offsets returns what may be applied once Waits has returned "". It leaves out groups that read nothing of the link.
func (s *Snapshot) Offsets(img *meta.Image, link string, progress Progresses) (copies []GroupCopy) {
	limits := map[string]*offsetLimit{}
	for _, g := range s.Groups {
		c := GroupCopy{ID: g.ID, Share: g.Share, Members: g.Members, Unread: g.Err != nil, Source: g}
		concerned := g.Err != nil || g.Unstable
		for _, o := range g.Offsets {
			if limits[o.Topic] == nil {
				limits[o.Topic] = s.limitOf(img, link, o.Topic, progress)
			}
			limit := limits[o.Topic]
			concerned = concerned || limit.mirror != nil
			if g.Share && limit.mirror != nil {
				o.Offset = s.shareStart(&c, o, limit.mirror)
			}
			c.add(o, limit)
		}
		switch {
		case g.Err != nil:
			c.Behind = "Its offsets cannot be read: " + g.Err.Error()
		case g.Unstable:
			c.Behind = "It has offsets in an open transaction of the source."
		}
		if concerned {
			copies = append(copies, c)
		}
	}
	return copies
}

// offsetLimit says up to where the offsets of a topic may be applied, or why they may not.
type offsetLimit struct {
	mirror        *meta.Import
	ends          []int64
	behind, lacks string
	otherLink     string
}

func (s *Snapshot) limitOf(img *meta.Image, link, topic string, progress Progresses) *offsetLimit {
	x := img.ImportOf(topic)
	if other := siblingLink(img, link, topic); other != "" {
		return &offsetLimit{otherLink: other}
	}
	if x == nil || x.Link != link {
		return &offsetLimit{lacks: "It also reads " + topic + ", which the link does not copy."}
	}
	limit, t := &offsetLimit{mirror: x}, img.Topic(topic)
	ends, exists := s.Ends[x.Topic]
	switch {
	case x.Copies() && x.Stopped != "":
		limit.lacks = "Its offsets in " + topic + " are not copied, because that mirror has stopped."
	case x.Copies() && x.Paused:
		limit.lacks = "Its offsets in " + topic + " are not copied, because that mirror is paused."
	case x.Copies():
		limit.behind, _ = s.unreached(t, progress[x.Topic])
		for _, end := range ends {
			limit.ends = append(limit.ends, end.Offset)
		}
	case !x.Exact:
		// The source may have output of the group that was never copied.
		limit.lacks = "Its offsets in " + topic + " stay as they were copied before the failover."
	case !exists || s.Reversed[x.Topic]:
		limit.lacks = "Its offsets in " + topic + " are no longer copied, because the source's topic is gone or is a mirror itself."
	case x.Phase == meta.ImportEnding:
		limit.behind = topic + " is being promoted."
	case mayBeAnotherTopic(img, x, ends):
		limit.behind = "The source's " + topic + " has no id, and is not known to end where it was promoted, so it may be another topic. " +
			"If that stays so, set the group's offsets here yourself."
	default:
		for index := range t.Partitions() {
			if p := img.ImportedPartition(x.Topic, index); p.Ended {
				limit.ends = append(limit.ends, p.End)
			}
		}
	}
	return limit
}

func (c *GroupCopy) add(o GroupOffset, limit *offsetLimit) {
	switch {
	case limit.otherLink != "":
		if !slices.Contains(c.Links, limit.otherLink) {
			c.Links = append(c.Links, limit.otherLink)
		}
	case limit.lacks != "":
		c.Lacks = limit.lacks
	case limit.behind != "":
		c.Behind = limit.behind
	case c.Share && !limit.mirror.Copies():
		// A share group's own progress cannot be told from a copy, so copying ends with the promotion.
	case int(o.Partition) >= len(limit.ends):
		c.Behind = fmt.Sprintf("%s-%d is not mirrored yet.", o.Topic, o.Partition)
	default:
		o.TopicID, o.Offset = limit.mirror.Topic, min(o.Offset, limit.ends[o.Partition])
		c.Offsets = append(c.Offsets, o)
		if limit.mirror.Copies() && !slices.Contains(c.Mirrors, o.Topic) {
			c.Mirrors = append(c.Mirrors, o.Topic)
		}
	}
}

// Obstacle returns why a mirror cannot be promoted by this snapshot, whose offsets are applied, or "". before are the
// ends of the snapshot before it: a source shows records only some time after it has taken them.
func (s *Snapshot) Obstacle(t *meta.Topic, x *meta.Import, before []Offset, progress []Progress) string {
	ends := s.Ends[t.ID]
	if since, ok := s.Draining[t.ID]; !ok || since != x.Since || len(before) == 0 {
		return "Its last round has not run yet."
	}
	if len(ends) != t.Len() || len(before) != t.Len() {
		return "The source has another number of partitions."
	}
	if reason, _ := s.unreached(t, progress); reason != "" {
		return reason
	}
	for i, end := range ends {
		p := progress[i]
		if before[i].Offset != end.Offset || p.End != end.Offset || p.SourceEnd != end.Offset || p.SourceEpoch != end.Epoch {
			return fmt.Sprintf("Partition %d is still being written in the source, near offset %d. Stop its producers.", i, end.Offset)
		}
		if p.Stable < end.Offset {
			return openTransaction(t, i, &p)
		}
	}
	return ""
}

// GroupObstacle returns why no mirror may be promoted after a coordinator has been given c, or "". The start offsets of
// a share group are not copied after a promotion, and without them it would skip or repeat records.
func (s *Snapshot) GroupObstacle(c *GroupCopy, o Outcome) string {
	isDraining := func(offset GroupOffset) bool {
		_, ok := s.Draining[offset.TopicID]
		return ok
	}
	switch {
	case o.Err != "":
		return "The offsets of group " + c.ID + " cannot be stored here: " + o.Err
	case c.Share && c.Unread:
		return "The start offsets of share group " + c.ID + " are not copied. " + c.Behind
	case c.Share && o.InUse && slices.ContainsFunc(c.Offsets, isDraining):
		return "Share group " + c.ID + " has members here, so its start offsets cannot be copied. Stop them."
	}
	return ""
}

// Written returns the offsets that the source has of a topic beyond the end of its copy.
func (s *Snapshot) Written(img *meta.Image, x *meta.Import) (ranges []linkstatus.Range) {
	if x.Phase != meta.ImportEnded || s.Reversed[x.Topic] {
		return nil
	}
	for i, end := range s.Ends[x.Topic] {
		if copied := img.ImportedPartition(x.Topic, int32(i)).End; end.Err == nil && end.Offset > copied {
			ranges = append(ranges, linkstatus.Range{Partition: int32(i), From: copied, To: end.Offset})
		}
	}
	return ranges
}
