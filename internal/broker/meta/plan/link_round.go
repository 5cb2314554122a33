// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// LinkRound is what a round of a link has found. It may come late, from a broker that no longer runs
// the rounds, so each part is checked against the present state.
type LinkRound struct {
	Link    string
	Created int64 // of the link

	New      []NewMirror
	InPlace  []InPlaceMirror
	Grow     []MirrorSize
	Settings []LinkSettings
	Stops    []MirrorStop
	Copied   []meta.UUID // mirrors whose first copy is complete
	Emptied  []meta.UUID // mirrors that have lost the log of a partition, and whose first copy begins again
	Promote  []Promotion
	Expire   []meta.UUID // mirrors whose promotion may have timed out
	Synced   int64       // Link.SyncsAsked when a round began that is complete; 0: none
}

// NewMirror is a topic of the source that this cluster lacks.
type NewMirror struct {
	Name       string
	Source     meta.UUID
	Partitions int32
	Replicas   int16 // in the source
	Settings   map[string]string
}

// InPlaceMirror is a topic of this cluster that ends where its promoted copy in the source began.
type InPlaceMirror struct {
	Topic, Source meta.UUID
	Promoted      int64  // ms since 1970
	ReadOnlyKey   string // the setting that has kept producers out until now
}

// MirrorSize is the number of partitions of a mirror's source.
type MirrorSize struct {
	Topic      meta.UUID
	Partitions int32
}

// LinkSettings changes settings of a topic, or of a group if Topic is zero. A nil value removes a key.
type LinkSettings struct {
	Topic  meta.UUID
	Group  string
	Values map[string]*string
}

// Promotion is a mirror that has everything of its source.
type Promotion struct {
	Topic meta.UUID
	Since int64 // of the ImportDraining in which that was found
}

// RunLinkRound decides on the findings of a round; now is in ms. It returns why parts were refused,
// by the name of the topic, or by "group " and the name of the group.
func RunLinkRound(img *meta.Image, r *LinkRound, now int64, env Env) ([]meta.Record, map[string]string, error) {
	link := img.Link(r.Link)
	if link == nil || link.Created != r.Created {
		return nil, nil, fail(kerr.ResourceNotFound, "There is no link %s.", r.Link)
	}
	d := &roundDraft{draft: draft{img: img}, link: link, now: now, env: env, refused: map[string]string{}}
	if link.Paused {
		return nil, nil, nil
	}
	for i := range r.New {
		d.refuse(r.New[i].Name, d.create(&r.New[i]))
	}
	for _, m := range r.InPlace {
		d.mirrorInPlace(m)
	}
	for _, size := range r.Grow {
		d.grow(size)
	}
	for _, s := range r.Settings {
		d.copySettings(s)
	}
	for _, s := range r.Stops {
		if d.mirror(s.Topic) != nil {
			d.stop(s)
		}
	}
	d.advance(r)
	return d.records, d.refused, d.err
}

type roundDraft struct {
	draft
	link    *meta.Link
	now     int64
	env     Env
	refused map[string]string
}

func (d *roundDraft) refuse(name string, err error) {
	if err == nil {
		return
	}
	d.refused[name] = err.Error()
	if _, message := answer(err); message != nil {
		d.refused[name] = *message
	}
}

// mirror returns the import of a topic that this link still copies, or nil.
func (d *roundDraft) mirror(topic meta.UUID) *meta.Import {
	if x := d.img.Import(topic); x.Copies() && x.Link == d.link.Name {
		return x
	}
	return nil
}

// create gives a mirror as many replicas as its source has, if there are enough brokers, and at least the default.
func (d *roundDraft) create(m *NewMirror) error {
	p := newPlacer(d.img, d.env.Random)
	least, err := defaultReplicas(d.img, p, d.env)
	if err != nil {
		return err
	}

	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions = m.Name, min(m.Partitions, maxRecords)
	t.ReplicationFactor = max(least, int16(min(int(m.Replicas), p.all)))
	settings := d.fitMirror(m, int(t.ReplicationFactor))
	for _, key := range sortedKeys(settings) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(settings[key])})
	}
	records, _, err := BeginImport(d.img, &t, meta.Import{Link: d.link.Name, Source: m.Source, Since: d.now}, d.env)
	d.add(records...)
	return err
}

// mirrorInPlace raises the leader epochs, so that no local append is under way when the copying begins.
func (d *roundDraft) mirrorInPlace(m InPlaceMirror) {
	t := d.img.TopicByID(m.Topic)
	if t == nil || !d.link.Reverse || d.img.Import(t.ID).Active() {
		return
	}
	if err := checkUnprotected(d.img, t.Name, "it cannot become a mirror, which follows the deletions of its source"); err != nil {
		d.refuse(t.Name, err)
		return
	}
	records := append(raiseAllEpochs(t),
		meta.RemoveImportRecord{Topic: t.ID},
		meta.ImportRecord{Import: meta.Import{Topic: t.ID, Phase: meta.ImportCopying, Since: d.now, Link: d.link.Name, Source: m.Source}},
		meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: t.Name}, Key: m.ReadOnlyKey})
	for index := range t.Partitions() {
		state := meta.ImportedPartition{CaughtUp: m.Promoted}
		records = append(records, meta.ImportedPartitionRecord{Topic: t.ID, Index: index, ImportedPartition: state})
	}
	d.add(records...)
}

func (d *roundDraft) grow(size MirrorSize) {
	t := d.img.TopicByID(size.Topic)
	if d.mirror(size.Topic) == nil || int(size.Partitions) <= t.Len() {
		return
	}
	asked := kmsg.CreatePartitionsRequestTopic{Topic: t.Name, Count: min(size.Partitions, int32(t.Len())+maxRecords)}
	records, err := morePartitions(d.img, &asked, maxRecords, d.env)
	d.add(records...)
	d.refuse(t.Name, err)
}

func (d *roundDraft) copySettings(s LinkSettings) {
	if s.Topic == (meta.UUID{}) {
		d.refuse("group "+s.Group, d.alterSettings(meta.Resource{Type: meta.GroupResource, Name: s.Group}, s.Values, d.env))
		return
	}
	t := d.img.TopicByID(s.Topic)
	if mode, changes := s.Values[config.TopicKeys]; changes && d.mirror(s.Topic) != nil {
		d.followKeyMode(t, mode)
		s.Values = maps.Clone(s.Values)
		delete(s.Values, config.TopicKeys)
	}

	// A reverse link makes ordinary topics read-only before it compares them.
	if t != nil && (d.mirror(t.ID) != nil || (d.link.Reverse && !d.img.Import(t.ID).Active())) {
		d.refuse(t.Name, d.alterSettings(meta.Resource{Type: meta.TopicResource, Name: t.Name}, s.Values, d.env))
	}
}

// advance records the progress of mirrors and of the link.
func (d *roundDraft) advance(r *LinkRound) {
	for _, topic := range r.Copied {
		if old := d.mirror(topic); old != nil {
			d.change(old, func(x *meta.Import) { x.Copied = true })
		}
	}
	for _, topic := range r.Emptied {
		if old := d.mirror(topic); old != nil {
			d.change(old, func(x *meta.Import) { x.Copied = false })
		}
	}
	for _, p := range r.Promote {
		if x := d.mirror(p.Topic); x != nil && x.Phase == meta.ImportDraining && x.Since == p.Since && d.now <= x.Deadline {
			d.end(p.Topic, true, d.now)
		}
	}
	for _, topic := range r.Expire {
		if old := d.mirror(topic); old != nil && old.Phase == meta.ImportDraining && d.now > old.Deadline {
			d.change(old, func(x *meta.Import) { x.Phase, x.Deadline = meta.ImportCopying, 0 })
		}
	}
	if link := *d.link; r.Synced > link.SyncsDone {
		link.SyncsDone = r.Synced
		d.add(meta.LinkRecord{Link: link})
	}
}
