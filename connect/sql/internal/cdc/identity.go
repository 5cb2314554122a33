// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"errors"
	"fmt"
	"strings"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
)

// generatedVersion is the first that can publish generated columns, and that demands it for those of a replica identity.
const generatedVersion = 180000

// setIdentities applies replica.identity.autoset.values.
func (c *capture) setIdentities(tables []table) error {
	for _, t := range tables {
		rule, err := c.identityFor(t)
		if err != nil {
			return err
		}
		if rule == nil {
			continue
		}
		identity, isSet := rule.kind, strings.HasPrefix(strings.ToLower(rule.kind), t.Identity)
		if rule.index != "" {
			identity = "USING INDEX " + event.Quote(rule.index)
			isSet = t.Identity == "i" && strings.HasSuffix("."+strings.ReplaceAll(t.IdentityIndex, `"`, ""), "."+rule.index)
		}
		if isSet {
			continue
		}
		err = c.session.transaction(c.ctx, longLockWait, func() error { return c.alterIdentity(t, identity) })
		if c.isRestart && c.isOfOneTable(err) { // A review names the table.
			c.warn(err.Error(), t.id())
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (c *capture) identityFor(t table) (*identityRule, error) {
	for i := 0; t.captured && i < len(c.identities); i++ {
		if match, err := c.identities[i].tables.Index(t.id()); match >= 0 || err != nil {
			return &c.identities[i], err
		}
	}
	return nil, nil
}

// alterIdentity fails after its statement if a publication, which may be somebody else's, would then break the application.
// Its transaction must not wait long for the lock, because all other statements on the table queue behind it.
func (c *capture) alterIdentity(t table, identity string) error {
	if err := administer(c.ctx, c.session, "ALTER TABLE "+t.quoted()+" REPLICA IDENTITY "+identity+";"); err != nil {
		return fmt.Errorf("setting the replica identity of %s: %w", t.id(), err)
	}

	// The server checks the identity when it prepares to run a statement.
	err := c.session.exec(c.ctx, "SAVEPOINT altered", "EXPLAIN DELETE FROM ONLY "+t.quoted())
	if state := stateOf(err); state == stateWrongState || state == stateBadReference {
		return connect.InvalidSetting("replica.identity.autoset.values", "REPLICA IDENTITY %s would make UPDATE and DELETE fail on %s, "+
			"because a published table needs an identity whose columns are all published, also the generated ones", identity, t.id())
	}
	return c.session.exec(c.ctx, "ROLLBACK TO altered")
}

// checkUpdatable refuses to publish tables whose updates and deletes the server would then refuse.
//
// Differs from Debezium, which creates such a publication and so breaks the application.
func (o *options) checkUpdatable(state publicationState, members, all []table) error {
	statements := o.missingForUpdates(state, members, all)
	if statements == nil {
		return nil
	}
	return connect.Permanent(errors.New("a publication would make UPDATE and DELETE fail on tables without a primary key, or with an " +
		"unpublished generated column in their replica identity. Leave them out with table.exclude.list and " +
		"publication.autocreate.mode=filtered, or run:\n" + strings.Join(statements, "\n")))
}

// missingForUpdates returns the statements without which the server refuses to update the members of a publication.
func (o *options) missingForUpdates(state publicationState, members, all []table) (statements []string) {
	if !state.U && !state.D {
		return nil
	}

	needsStored := false
	for _, t := range withPartitions(members, all) {
		switch {
		case t.Partitioned:
		case !t.Identified:
			statements = append(statements, "ALTER TABLE "+t.quoted()+" REPLICA IDENTITY FULL;")
		case strings.Contains(t.Generated, "v"):
			statements = append(statements,
				"ALTER TABLE "+t.quoted()+" REPLICA IDENTITY DEFAULT; -- with a primary key, since a virtual column cannot be published")
		case t.Generated != "" && !state.Generated:
			needsStored = true
		}
	}
	if needsStored {
		statements = append(statements, o.publishGenerated())
	}
	return statements
}

func (o *options) publishGenerated() string {
	return "ALTER PUBLICATION " + event.Quote(o.publication) + " SET (publish_generated_columns = stored);"
}

func withPartitions(members, all []table) []table {
	isMember := map[uint32]bool{}
	for _, t := range members {
		isMember[t.OID] = true
	}
	return keep(all, func(t table) bool { return isMember[t.OID] || isMember[t.Root] })
}

// reportHarm is for tables that were created or altered under the publication. Stopping the task would not help them.
func (c *capture) reportHarm(state publicationState, tables []table) {
	problem := ""
	if statements := c.missingForUpdates(state, keep(tables, isStreamed), tables); statements != nil {
		problem = "the publication makes UPDATE and DELETE fail on some tables; run: " + strings.Join(statements, "\n")
		c.warn(problem, c.publication)
	}
	c.status.need(statusHarm, problem)
}
