// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"net/http"
	"slices"

	"gregor/internal/client/admin"
	"gregor/internal/client/streamsapp"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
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

func resetApplication(c *call, in struct{ Group, To string }) (*plan, error) {
	position, badPosition := parsePosition(in.To)
	d, unknown := readApplication(c, groupName{in.Group})
	g, err := c.emptyGroup(in.Group, acl.Delete)
	if err = cmp.Or(badPosition, unknown, err); err != nil {
		return nil, err
	}
	command := diagnose.Command("streams reset {} --to {}", g.ID, in.To)
	input, internal := d.resetTopics()
	if d.Inferred || len(input) == 0 {
		return nil, &failure{http.StatusBadRequest, "The broker does not know this application's topics. This command finds them by their names:", command}
	}
	target, err := admin.FindOffsets(c.ctx, c.admin(), position, input)
	p := &plan{
		Summary: seekPlan(g.Committed(), target).Summary, Columns: []string{"Topic", "Change"}, Command: command + " --execute", Confirm: g.ID, Done: "Reset " + g.ID + ".",
		Warning: "All state is lost; output topics keep their records. For a Java application, also delete the state directory of each instance.",
	}
	p.apply = func() error {
		if err := streamsapp.Reset(c.ctx, c.admin(), g.ID, true, target, internal); err != nil {
			return fail(c.explain(err).Status, "Failed: %v", err) // explain alone may drop how far it got
		}
		return nil
	}
	for _, topic := range internal {
		p.addRow(topic, "deleted")
	}
	for _, topic := range input {
		p.addRow(topic, "offsets moved")
	}
	return p, err
}
