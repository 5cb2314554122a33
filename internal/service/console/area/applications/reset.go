// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gregor/internal/client/admin"
	"gregor/internal/client/streamsapp"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/area/groups"
	"gregor/internal/service/console/route"
)

// resetTopics returns the topics to rewind and those to delete.
func (d applicationDetail) resetTopics() (input, internal []string) {
	existing := func(names []string, topics []applicationTopic) []string {
		for _, t := range topics {
			if !t.Missing {
				names = append(names, t.Name)
			}
		}
		return admin.SortedSet(names)
	}
	for _, s := range d.Subtopologies {
		input, internal = existing(input, s.Inputs), existing(internal, slices.Concat(s.Repartitioned, s.Stores))
	}
	return input, streamsapp.Deletable(d.Summary.ID, internal, input)
}

func resetApplication(c *route.Call, in struct{ Group, To string }) (*route.Plan, error) {
	position, err := route.ParsePosition(c, in.To, "")
	if err != nil {
		return nil, err
	}
	if _, _, err := c.Group(in.Group); err != nil {
		return nil, err
	}
	g, err := groups.Empty(c, in.Group, acl.Delete)
	if err != nil {
		return nil, err
	}
	d, err := readApplication(c, groups.GroupName{Group: g.ID})
	if err != nil {
		return nil, err
	}
	command := diagnose.Command("streams reset {} --to {}", g.ID, position.Text)
	input, internal := d.resetTopics()
	if d.Inferred || len(input) == 0 {
		return nil, &route.Failure{
			Status:  http.StatusBadRequest,
			Message: "The broker does not know this application's topics. This command finds them by their names:",
			Command: command,
		}
	}
	found, err := admin.FindOffsets(c.Ctx, c.Admin(), position.Start, input)
	if err != nil {
		return nil, err
	}
	seek, target, err := groups.SeekPlan(c, g, position, found)
	if err != nil {
		return nil, err
	}
	c.DependOn("the offsets are %v", g.Committed())
	c.DependOnTopics(internal...)

	p := &route.Plan{
		Summary: seek.Summary,
		Columns: []string{"Topic", "Change"},
		Warning: strings.TrimSpace("All state is lost; output topics keep their records. " +
			"For a Java application, also delete the state directory of each instance. " + seek.Warning),
		Command: command + " --execute",
		Confirm: g.ID,
		Done:    fmt.Sprintf("Reset %s, and deleted %s. %s", g.ID, diagnose.Count(len(internal), "topic"), seek.Summary),
		Apply: func() error {
			if err := streamsapp.Reset(c.Ctx, c.Client(), g.ID, true, target, internal); err != nil {
				// Explain alone may drop the text that says how far the reset got.
				return route.Fail(c.Explain(err).Status, "Failed: %v", err)
			}
			return nil
		},
	}
	for _, topic := range internal {
		p.AddRow(topic, "deleted")
	}
	for _, topic := range input {
		p.AddRow(topic, "offsets moved")
	}
	return p, nil
}
