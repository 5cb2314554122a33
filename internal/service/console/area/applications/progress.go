// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"gregor/internal/client/admin"
	"gregor/internal/client/observe"
	"gregor/internal/client/streamsapp"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// applicationProgress is streamsapp.Progress for the page.
type applicationProgress struct {
	Late      view.Int64
	Complete  bool   // All tasks have reported.
	GoingBack string // empty unless the application uses package streams
	Tasks     []notableTask
}

// notableTask has had late records, or waits for an upstream task.
type notableTask struct {
	Name, WaitsFor string
	Late           view.Int64
	Waiting        int64 // milliseconds
}

func readProgress(c *route.Call, id string) applicationProgress {
	// The snapshot may lack a member that has just joined, with which going back would no longer be safe.
	g, err := admin.GroupWithLag(c.Ctx, c.Client(), id)
	if err != nil {
		return applicationProgress{Late: observe.Unknown}
	}

	p, _ := streamsapp.ReadProgress(c.Ctx, c.Client(), id, len(g.Members)) // After an error, all is unknown.
	out := applicationProgress{Late: view.Int64(p.LateRecords), Complete: p.Complete, GoingBack: p.ExplainGoingBack(len(g.Members))}
	for _, t := range p.Notable() {
		out.Tasks = append(out.Tasks, notableTask{
			Name: t.Task, WaitsFor: t.WaitsFor, Late: view.Int64(t.LateRecords), Waiting: t.WaitingMs,
		})
	}
	return out
}
