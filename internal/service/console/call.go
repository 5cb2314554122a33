// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"net/http"
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service"
	"gregor/internal/service/console/source"
)

// call is one request of a person. It is owned by one goroutine.
type call struct {
	*Console
	ctx     context.Context
	w       http.ResponseWriter
	r       *http.Request
	route   route
	session session
	person  service.Identity
	// applying is set only while a plan is carried out. Until then clients can only read.
	applying bool

	seen     *source.Snapshot
	needed   []right // see need
	releases []func()
}

// within returns a call of the same person with a time limit. Another goroutine may use it.
func (c *call) within(timeout time.Duration) (inner *call, release func()) {
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	inner = &call{Console: c.Console, ctx: ctx, w: c.w, r: c.r, route: c.route, session: c.session, person: c.person, releases: []func(){cancel}}
	return inner, inner.release
}

func (c *call) release() {
	for _, release := range c.releases {
		release()
	}
}

// snapshot returns the whole cluster, the same during a call. What the person gets of it must pass
// visible or require.
func (c *call) snapshot() (s *source.Snapshot, err error) {
	if c.seen == nil {
		c.seen, err = c.source.Snapshot(c.ctx)
	}
	return c.seen, err
}

// rights are nil, which allows everything, in a standalone console: it gets only what the brokers give to
// its one user.
func (c *call) rights() *acl.Rights {
	if c.env.Node == nil {
		return nil
	}
	return c.env.Node.Rights(c.person.Client())
}

func (c *call) visible() diagnose.Visible {
	rights := c.rights()
	describes := func(t acl.ResourceType) func(string) bool {
		return func(name string) bool { return rights.May(t, acl.Describe, name) }
	}
	return diagnose.Visible{Cluster: describes(acl.Cluster)(acl.ClusterName), Topic: describes(acl.Topic), Group: describes(acl.Group), Transaction: describes(acl.TransactionalID)}
}

// right is an operation on a resource.
type right struct {
	on   acl.ResourceType
	op   acl.Operation
	name string
}

// require returns a refusal that names the missing right.
func (c *call) require(t acl.ResourceType, op acl.Operation, name string) error {
	if c.rights().May(t, op, name) {
		return nil
	}
	return missingRight{c.refusal(right{t, op, name}), right{t, op, name}}
}

// missingRight is a refusal that the console has decided by itself.
type missingRight struct {
	*failure
	right
}

func (m missingRight) Unwrap() error { return m.failure }

// need is require for a right that the brokers check too. If they refuse a resource of its type, explain names the
// first such right; a standalone console cannot know it earlier.
func (c *call) need(t acl.ResourceType, op acl.Operation, name string) error {
	c.needed = append(c.needed, right{t, op, name})
	return c.require(t, op, name)
}

// needOnTopicOrCluster is need for creating and deleting topics, which the right on the cluster allows as well.
func (c *call) needOnTopicOrCluster(op acl.Operation, topic string) error {
	if err := c.need(acl.Topic, op, topic); !c.rights().May(acl.Cluster, op, acl.ClusterName) {
		return err
	}
	return nil
}

// snapshotWith returns the snapshot if the person has a right.
func (c *call) snapshotWith(t acl.ResourceType, op acl.Operation, name string) (*source.Snapshot, error) {
	if err := c.require(t, op, name); err != nil {
		return nil, err
	}
	return c.snapshot()
}
