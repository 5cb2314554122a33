// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"encoding/json"
	"fmt"
	"net/http"

	"gregor/internal/base/jsontext"
	"gregor/internal/service/console/route"
)

// action is a request below the path of a connector. Its summary has %s in the place of the name.
type action struct{ method, path, summary, done string }

var actions = map[string]action{
	"pause":   {http.MethodPut, "/pause", "Pauses %s. Its tasks stay assigned and move no records.", "Paused"},
	"resume":  {http.MethodPut, "/resume", "Resumes %s from its offsets.", "Resumed"},
	"stop":    {http.MethodPut, "/stop", "Shuts down the tasks of %s. Its offsets can then be changed.", "Stopped"},
	"restart": {http.MethodPost, "/restart?includeTasks=true", "Restarts %s and all its tasks.", "Restarted"},
	"retry":   {http.MethodPost, "/restart?includeTasks=true&onlyFailed=true", "Restarts the failed parts of %s.", "Restarted"},
	"delete":  {http.MethodDelete, "", "Deletes %s with its settings. Its topics and offsets remain.", "Deleted"},
}

func (w worker) controlConnector(c *route.Call, in struct{ Name, Action string }) (*route.Plan, error) {
	a, ok := actions[in.Action]
	if !ok {
		return nil, route.Invalid("There is no such action.")
	}
	name := connectorName{in.Name}
	if _, err := w.readConnector(c, name); err != nil {
		return nil, err
	}
	p := &route.Plan{
		Summary: fmt.Sprintf(a.summary, in.Name),
		Done:    a.done + " " + in.Name + ".",
		Apply:   func() error { return w.ask(c, a.method, name.path()+a.path, nil, nil) },
	}
	if a.method == http.MethodDelete {
		p.Confirm = in.Name
	}
	return p, nil
}

// seekConnector sets the offset of a partition or, without one, resets all offsets.
func (w worker) seekConnector(c *route.Call, in struct{ Name, Partition, Offset string }) (*route.Plan, error) {
	name := connectorName{in.Name}
	d, err := w.readConnector(c, name)
	if err != nil {
		return nil, err
	}
	if d.Summary.State != "Stopped" {
		return nil, route.Fail(http.StatusConflict, "Offsets can be changed only while the connector is stopped. Stop it first.")
	}
	if in.Partition == "" {
		return &route.Plan{
			Summary: "Deletes all offsets of " + in.Name + ".",
			Warning: "It starts like a new connector, and may deliver everything again.",
			Confirm: in.Name,
			Done:    "Reset the offsets.",
			Apply:   func() error { return w.ask(c, http.MethodDelete, name.path()+"/offsets", nil, nil) },
		}, nil
	}
	if !jsontext.Valid(in.Partition) || !jsontext.Valid(in.Offset) {
		return nil, route.Invalid("The offset must be a JSON object, or null to delete it.")
	}
	body := map[string][]map[string]json.RawMessage{"offsets": {{"partition": []byte(in.Partition), "offset": []byte(in.Offset)}}}
	return &route.Plan{
		Summary: "Sets the offset of " + in.Partition + ".",
		Warning: "Records between the old and the new offset are repeated or skipped.",
		Done:    "Set the offset.",
		Apply:   func() error { return w.ask(c, http.MethodPatch, name.path()+"/offsets", body, nil) },
	}, nil
}
