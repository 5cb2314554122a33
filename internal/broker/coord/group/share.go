// SPDX-License-Identifier: Apache-2.0

package group

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group/record"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/protocol/apierror"
)

// readShare decodes a record of a share group.
func (s *Shard) readShare(r coord.Record) (string, groupChange, error) {
	c, err := record.Decode(r.Key, r.Value)
	if err != nil {
		return "", nil, err
	}
	create := func() *sharegroup.Group { return sharegroup.New(&s.cfg.Share, s.Metadata, c.Group) }
	return c.Group, changeBy(s, c.Group, c.Value == nil, create, func(g *sharegroup.Group) bool { return g.Apply(c) }), nil
}

// DecideShare lets the share group with the id make a decision. If there is no group and create is
// true, a new one decides, and exists if it writes records.
func (s *Shard) DecideShare(id string, create bool, decide func(*sharegroup.Group) coord.Result) coord.Result {
	if create && s.group(id) == nil {
		g := sharegroup.New(&s.cfg.Share, s.Metadata, id)
		r := decide(g)
		if len(r.Records) == 0 {
			return r
		}
		return s.creates(id, g, r)
	}
	g, err := asShare(id, s.group(id))
	if err != nil {
		return coord.Result{Err: err}
	}
	return s.decided(s.groups[id], g, decide(g))
}

// Share returns a committed share group, or GROUP_ID_NOT_FOUND.
func (s *Shard) Share(id string) (*sharegroup.Group, error) {
	if e := s.groups[id]; e != nil {
		return asShare(id, e.visible)
	}
	return asShare(id, nil)
}

func asShare(id string, g Group) (*sharegroup.Group, error) {
	switch g := g.(type) {
	case *sharegroup.Group:
		return g, nil
	case nil:
		return nil, apierror.New(kerr.GroupIDNotFound, "Group %s not found.", id)
	}
	return nil, apierror.New(kerr.GroupIDNotFound, "Group %s is not a share group.", id)
}

// permanent tells whether only DeleteGroups ends a group. A share group neither expires nor changes
// its kind.
func permanent(g Group) bool {
	_, ok := g.(*sharegroup.Group)
	return ok
}
