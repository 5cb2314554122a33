// SPDX-License-Identifier: Apache-2.0

package route

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/diagnose"
)

// Plan says what a change will do.
type Plan struct {
	Summary string
	Columns []string // of Rows, which have details such as old and new values
	Rows    [][]string
	Warning string
	Command string // that does the same; see diagnose.Command
	Confirm string // must be typed, unless it is empty
	Done    string // shown afterwards; Apply may set it

	// Apply must get its clients from the call anew, because those that made the plan can only read.
	Apply func() error `view:"-"`
}

const (
	maxPlanRows    = 200
	planRetries    = 3
	planRetryDelay = 200 * time.Millisecond
	refreshTimeout = 5 * time.Second
)

// AddRow appends a row with a cell for each of the columns.
func (p *Plan) AddRow(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = fmt.Sprint(cell)
	}
	p.Rows = append(p.Rows, row)
}

func (p *Plan) limitRows() {
	if more := len(p.Rows) - maxPlanRows; more > 0 {
		last := make([]string, len(p.Columns))
		last[0] = "and " + diagnose.Number(more) + " more"
		p.Rows = append(p.Rows[:maxPlanRows], last)
	}
}

func planAndApply(c *Call, makePlan func() (*Plan, error)) (Plan, error) {
	query := c.r.URL.Query()
	wantsApply := query.Has("apply")
	if wantsApply && changesFor(c) == 0 {
		return Plan{}, ErrViewOnly
	}
	p, err := planWithRetries(c, makePlan)
	// Only an attempt to apply is audited, because the page requests a new plan whenever the form changes.
	if m, missing := errors.AsType[missingRight](err); missing && wantsApply {
		c.Env.Node.AuditDenial(c.Identity.Client(), "console", c.route.Name, m.on, m.op, m.name)
	}
	if err != nil {
		return Plan{}, err
	}
	p.limitRows()
	if !wantsApply {
		return *p, nil
	}
	if p.Confirm != "" && query.Get("apply") != p.Confirm {
		return Plan{}, Fail(http.StatusConflict, "This change must be confirmed by typing %s.", p.Confirm)
	}
	if err := apply(c, p); err != nil {
		return Plan{}, err
	}
	return *p, nil
}

// planWithRetries exists because a shared client learns that a broker has gone only from a request that fails.
// Planning only reads, so it can be repeated.
func planWithRetries(c *Call, makePlan func() (*Plan, error)) (*Plan, error) {
	for retries := 0; ; retries++ {
		p, err := makePlan()
		if err == nil || retries == planRetries || c.Explain(err).Status != http.StatusBadGateway {
			return p, err
		}
		if wait.Sleep(c.Ctx, planRetryDelay) != nil {
			return nil, err
		}
	}
}

// apply is the only place where a call becomes able to change something.
func apply(c *Call, p *Plan) error {
	c.applying = true
	err := p.Apply()
	c.applying = false
	c.Env.Log.Info("a change was requested in the console",
		"route", c.route.Name, "principal", c.Identity.Principal, "host", c.Identity.Host, "succeeded", err == nil)

	// A change that has failed may be partly done. If the refresh fails, the page shows the change a little later.
	ctx, cancel := context.WithTimeout(c.Ctx, refreshTimeout)
	defer cancel()
	_ = c.server.Refresh(ctx)
	return err
}
