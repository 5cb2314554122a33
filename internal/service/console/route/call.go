// SPDX-License-Identifier: Apache-2.0

package route

import (
	"context"
	"net/http"
	"time"

	"gregor/internal/client/observe"
	"gregor/internal/security/acl"
	"gregor/internal/service"
)

// Call is one request of an identity, the caller. It is owned by one goroutine; see Within.
type Call struct {
	Ctx      context.Context
	Env      *service.Env
	Identity service.Identity

	server  *Server
	w       http.ResponseWriter
	r       *http.Request
	route   Route
	session session
	// applying is set only while a plan is carried out. Until then clients can only read.
	applying bool
	planning *planning // nil unless the route is a change

	snapshot *observe.Snapshot // nil until it is first used
	needed   []right           // see Need
	releases []func()
}

// Within returns a call of the same identity with a time limit. Another goroutine may use it.
func (c *Call) Within(timeout time.Duration) (inner *Call, release func()) {
	ctx, cancel := context.WithTimeout(c.Ctx, timeout)
	inner = &Call{Ctx: ctx, Env: c.Env, Identity: c.Identity, server: c.server, w: c.w, r: c.r, route: c.route, session: c.session}
	inner.Defer(cancel)
	return inner, inner.release
}

// Defer runs a function when the call ends. Several run in the order in which they were added.
func (c *Call) Defer(release func()) { c.releases = append(c.releases, release) }

func (c *Call) release() {
	for _, release := range c.releases {
		release()
	}
}

// Applying tells whether a plan is being carried out. Code that changes something without the clients of the call
// must check it, and otherwise return ErrViewOnly.
func (c *Call) Applying() bool { return c.applying }

// Life ends with the console. It is for work that outlasts the call; see Area.Wait.
func (c *Call) Life() context.Context { return c.server.life }

// Snapshot returns the whole cluster, the same during a call. What the caller gets of it must pass Visible or Require.
func (c *Call) Snapshot() (s *observe.Snapshot, err error) {
	switch {
	case c.snapshot != nil:
	case c.planning != nil:
		// The last snapshot may lack what has happened in the seconds before the plan or the click.
		c.snapshot, err = c.server.source.Refresh(c.Ctx)
	default:
		c.snapshot, err = c.server.source.Snapshot(c.Ctx)
	}
	return c.snapshot, err
}

// SnapshotWith returns the snapshot if the caller has a right.
func (c *Call) SnapshotWith(t acl.ResourceType, op acl.Operation, name string) (*observe.Snapshot, error) {
	if err := c.Require(t, op, name); err != nil {
		return nil, err
	}
	return c.Snapshot()
}

// ClusterSnapshot returns the snapshot if the caller may describe the cluster.
func (c *Call) ClusterSnapshot() (*observe.Snapshot, error) {
	return c.SnapshotWith(acl.Cluster, acl.Describe, acl.ClusterName)
}

// Topic returns a topic that the caller may describe.
func (c *Call) Topic(name string) (*observe.Snapshot, *observe.Topic, error) {
	s, err := c.SnapshotWith(acl.Topic, acl.Describe, name)
	if err != nil {
		return nil, nil, err
	}
	t := s.Topic(name)
	if t == nil {
		return nil, nil, NotFound("There is no topic %.300s.", name)
	}
	c.dependOnTopic(t)
	return s, t, nil
}

// Group returns a group that the caller may describe.
func (c *Call) Group(id string) (*observe.Snapshot, *observe.Group, error) {
	s, err := c.SnapshotWith(acl.Group, acl.Describe, id)
	if err != nil {
		return nil, nil, err
	}
	g := s.Group(id)
	if g == nil && s.GroupsIncomplete {
		return nil, nil, Fail(http.StatusServiceUnavailable, "The state of group %.300s is unknown, because not every coordinator could be asked.", id)
	}
	if g == nil {
		return nil, nil, NotFound("There is no group %.300s.", id)
	}
	return s, g, nil
}
