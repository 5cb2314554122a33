// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"gregor/internal/diagnose"
)

// plan says what a change will do.
type plan struct {
	Summary string
	Columns []string // of Rows, which have details such as old and new values
	Rows    [][]string
	Warning string
	Command string // that does the same; see diagnose.Command
	Confirm string // must be typed, unless it is empty
	Done    string // shown afterwards; apply may set it

	// apply must get its clients from the call anew: those of the plan can only read.
	apply func() error
}

const (
	maxPlanRows    = 200
	refreshTimeout = 5 * time.Second
)

func (p *plan) addRow(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = fmt.Sprint(cell)
	}
	p.Rows = append(p.Rows, row)
}

// planAndApply is the only place where a call becomes able to change something.
func (c *call) planAndApply(makePlan func() (*plan, error)) (plan, error) {
	query := c.r.URL.Query()
	if query.Has("apply") && c.changesFor() == 0 {
		return plan{}, errViewOnly
	}
	p, err := makePlan()
	// A shared client learns that a broker has gone only from a request that fails. Planning can be repeated.
	for try := 0; try < 3 && err != nil && c.explain(err).Status == http.StatusBadGateway && sleep(c.ctx, 200*time.Millisecond, nil); try++ {
		p, err = makePlan()
	}
	// Only an attempt to apply is audited, because the page requests a new plan whenever the form changes.
	if m, missing := errors.AsType[missingRight](err); missing && query.Has("apply") {
		c.env.Node.AuditDenial(c.person.Client(), "console", c.route.name, m.on, m.op, m.name)
	}
	if err != nil {
		return plan{}, err
	}
	if more := len(p.Rows) - maxPlanRows; more > 0 {
		p.Rows = append(p.Rows[:maxPlanRows], make([]string, len(p.Columns)))
		p.Rows[maxPlanRows][0] = "and " + diagnose.Number(more) + " more"
	}
	if !query.Has("apply") {
		return *p, nil
	}
	if p.Confirm != "" && query.Get("apply") != p.Confirm {
		return plan{}, fail(http.StatusConflict, "This change must be confirmed by typing %s.", p.Confirm)
	}
	c.applying = true
	err = p.apply()
	c.applying = false
	c.env.Log.Info("a change was requested in the console", "route", c.route.name, "principal", c.person.Principal, "host", c.person.Host, "succeeded", err == nil)

	ctx, cancel := context.WithTimeout(c.ctx, refreshTimeout)
	defer cancel()
	_, _ = c.source.Refresh(ctx) // otherwise the page shows the change a little later
	c.results.forget()
	return *p, err
}
