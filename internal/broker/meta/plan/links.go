// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

// LinkAction is what an operator asks of a link.
type LinkAction uint8

// The actions. Those from PauseLink to FailOverLink apply to the named mirrors, or to the whole link.
const (
	CreateLink LinkAction = iota + 1
	DeleteLink
	SyncLink
	PauseLink
	ResumeLink // It also gives up a promotion that waits.
	PromoteLink
	FailOverLink
	AlterLink
)

// LinkCommand is an operator's request.
type LinkCommand struct {
	Action  LinkAction
	Link    meta.Link // Only CreateLink and AlterLink read more than the name.
	Topics  []string
	Timeout int64 // of PromoteLink, in ms
}

// maxLinks bounds the links of a cluster, each of which has connections to its source.
const maxLinks = 100

// CommandLink decides on an operator's request; now is in ms.
func CommandLink(img *meta.Image, c *LinkCommand, now int64, env Env) ([]meta.Record, error) {
	if c.Action == CreateLink {
		return createLink(img, c.Link, now, env)
	}

	old := img.Link(c.Link.Name)
	if old == nil {
		return nil, fail(kerr.ResourceNotFound, "There is no link %s.", c.Link.Name)
	}
	mirrors, err := namedMirrors(img, old.Name, c.Topics)
	if err != nil {
		return nil, err
	}
	if old.Paused && (c.Action == SyncLink || c.Action == PromoteLink || (c.Action == ResumeLink && len(c.Topics) > 0)) {
		return nil, fail(kerr.InvalidRequest, "Link %s is paused. Continue it with: gregor link resume %[1]s", old.Name)
	}

	d := &draft{img: img}
	link := *old
	switch c.Action {
	case DeleteLink:
		return deleteLink(img, old.Name)
	case AlterLink:
		link.Topics, link.Groups = c.Link.Topics, c.Link.Groups
		link.Schemas = c.Link.Schemas
		link.SyncsAsked++ // A round with the new patterns begins at once.
		d.add(meta.LinkRecord{Link: link})
	case SyncLink:
		link.SyncsAsked++
		d.add(meta.LinkRecord{Link: link})
	case PauseLink, ResumeLink:
		d.setPaused(link, mirrors, len(c.Topics) == 0, c.Action == PauseLink)
	case PromoteLink:
		err = d.drain(mirrors, now, now+c.Timeout)
	case FailOverLink:
		for _, x := range mirrors {
			d.end(x.Topic, false, now)
		}
	default:
		err = fail(kerr.InvalidRequest, "Unknown action %d.", c.Action)
	}
	if err != nil {
		return nil, err
	}
	return d.records, d.err
}

func createLink(img *meta.Image, link meta.Link, now int64, env Env) ([]meta.Record, error) {
	links := slices.Collect(img.Links())
	switch {
	case img.Link(link.Name) != nil:
		return nil, fail(kerr.DuplicateResource, "Link %s exists already.", link.Name)
	case link.Cluster == img.ClusterID():
		return nil, fail(kerr.InvalidRequest, "The source has the id of this cluster, %s. Check bootstrap.servers in %s.properties.", link.Cluster, link.Name)
	case len(links) >= maxLinks:
		return nil, fail(kerr.PolicyViolation, "A cluster can have at most %d links.", maxLinks)
	}
	link.Created = now
	records := []meta.Record{meta.LinkRecord{Link: link}}
	// A producer that reaches this cluster with the id that it got from the source could be taken for
	// one of ours. Ids stay below 2^52, so that programs that hold them as floating point keep them exact.
	const step, mostSteps = 1 << 32, 1 << 19
	if next := img.NextProducerID(); len(links) == 0 && next < step*mostSteps {
		next += step * int64(1+intN(env.Random, mostSteps))
		records = append(records, meta.ProducerIDsRecord{Broker: -1, Epoch: -1, Next: next})
	}
	return records, nil
}

// namedMirrors returns the imports of the named topics, or all of the link if none is named.
func namedMirrors(img *meta.Image, link string, names []string) (mirrors []*meta.Import, err error) {
	if len(names) == 0 {
		return img.Mirrors(link), nil
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		x := img.ImportOf(name)
		if x == nil || x.Link != link {
			return nil, fail(kerr.ResourceNotFound, "Topic %s is no mirror of link %s.", name, link)
		}
		mirrors = append(mirrors, x)
	}
	return mirrors, nil
}

func deleteLink(img *meta.Image, name string) (records []meta.Record, err error) {
	var left []string
	for _, x := range img.Mirrors(name) {
		if x.Active() {
			left = append(left, img.TopicByID(x.Topic).Name)
		}
		records = append(records, meta.RemoveImportRecord{Topic: x.Topic})
	}
	if len(left) > 0 {
		const shown = 10
		if len(left) > shown {
			left = append(left[:shown], "...")
		}
		return nil, fail(kerr.PolicyViolation, "Link %s still has mirrors: %s. Promote them or fail over to them, or pause the link and delete them.",
			name, strings.Join(left, ", "))
	}
	return append(records, meta.RemoveLinkRecord{Name: name}), nil
}

func (d *draft) setPaused(link meta.Link, mirrors []*meta.Import, whole, paused bool) {
	if whole && link.Paused != paused {
		link.Paused = paused
		d.add(meta.LinkRecord{Link: link})
	}
	for _, old := range mirrors {
		if !old.Copies() {
			continue
		}
		d.change(old, func(x *meta.Import) {
			x.Phase, x.Deadline = meta.ImportCopying, 0
			if !whole || !paused {
				x.Paused = paused
			}
		})
	}
}

func (d *draft) drain(mirrors []*meta.Import, now, deadline int64) error {
	for _, old := range mirrors {
		name := d.img.TopicByID(old.Topic).Name
		switch {
		case !old.Copies():
			continue
		case old.Stopped != "":
			return fail(kerr.InvalidRequest, "Mirror %s has stopped, so it can only be failed over to or deleted: %s", name, old.Stopped)
		case old.Paused:
			return fail(kerr.InvalidRequest, "Mirror %s is paused. Continue it with: gregor link resume %s %[1]s", name, old.Link)
		}
		d.change(old, func(x *meta.Import) {
			x.Phase = meta.ImportDraining
			x.Since, x.Deadline = now, deadline
		})
	}
	return nil
}

func (d *draft) end(topic meta.UUID, exact bool, now int64) {
	records, err := EndImport(d.img, topic, exact, now)
	if err != nil {
		d.err = err
	}
	d.add(records...)
}

// alterSettings returns an error if the settings are refused. A nil value removes a key.
func (d *draft) alterSettings(r meta.Resource, values map[string]*string, env Env) error {
	records, err := alter(d.img, r, d.img.Settings(r.Type, r.Name), maps.Clone(values), env.Schema)
	d.add(records...)
	return err
}
