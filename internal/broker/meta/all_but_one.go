// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"fmt"

	"gregor/internal/base/tree"
	"gregor/internal/config"
)

// A replica with a stalled disk cannot record that a commit has left it out, and a leader with old metadata goes on leaving a
// replica out after gregor.flush.replicas=all-but-one has been turned off. So the metadata remember for the life of a topic that it
// has had the setting. Applying the record that turns the setting off does that, so no decision of the controller can forget it.

const kindWasAllButOne kind = 40

// WasAllButOneRecord is only in snapshots. In the log, the end of a topic's gregor.flush.replicas=all-but-one implies it.
type WasAllButOneRecord struct{ ID UUID }

func (WasAllButOneRecord) kind() kind                   { return kindWasAllButOne }
func (r WasAllButOneRecord) appendBody(b []byte) []byte { return append(b, r.ID[:]...) }

// EverAllButOne tells whether a topic has gregor.flush.replicas=all-but-one, or has ever had it. One in-sync replica of such a
// topic may lack committed records on its disk.
func (i *Image) EverAllButOne(topic string) bool {
	if t := i.Topic(topic); t != nil && t.wasAllButOne {
		return true
	}
	return i.Settings(TopicResource, topic).IsAllButOne()
}

// IsAllButOne tells whether the settings of a topic let its commits leave out one disk now.
func (s Settings) IsAllButOne() bool {
	value, _ := s.Get(config.TopicFlushReplicas)
	return config.IsAllButOne(value)
}

// noteEndOfAllButOne is called before the settings of a resource are replaced.
func (e *edit) noteEndOfAllButOne(r Resource, next Settings) {
	if r.Type != TopicResource || next.IsAllButOne() || !e.img.Settings(r.Type, r.Name).IsAllButOne() {
		return
	}
	if t := e.img.Topic(r.Name); t != nil {
		e.setWasAllButOne(t)
	}
}

func (e *edit) applyWasAllButOne(r WasAllButOneRecord) error {
	t := e.img.TopicByID(r.ID)
	if t == nil {
		return fmt.Errorf("the unknown topic %s is said to have had gregor.flush.replicas=all-but-one", FormatUUID(r.ID))
	}
	e.setWasAllButOne(t)
	return nil
}

func (e *edit) setWasAllButOne(t *Topic) {
	e.delta.topic(t.Name)
	e.delta.config(Resource{TopicResource, t.Name})
	own := t.own(e.owner)
	own.wasAllButOne = true
	e.img.topics = tree.Put(e.img.topics, e.owner, t.Name, own)
}

// diffWasAllButOne names the settings of a topic as changed if a jump to a snapshot has skipped the whole time in which it had
// the setting. Its settings may be equal in both images, and its replicas must still be configured again.
func (d *Delta) diffWasAllButOne() *Delta {
	for _, name := range d.Topics {
		if d.Old.EverAllButOne(name) != d.New.EverAllButOne(name) {
			d.config(Resource{TopicResource, name})
		}
	}
	d.Configs = sorted(d.Configs, compareResource)
	return d
}
