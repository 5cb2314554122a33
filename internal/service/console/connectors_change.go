// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
)

func controlConnector(c *call, in struct{ Name, Action string }) (*plan, error) {
	a, ok := map[string]struct{ method, path, summary, done string }{
		"pause":   {http.MethodPut, "/pause", "Pauses %s. Its tasks stay assigned and move no records.", "Paused"},
		"resume":  {http.MethodPut, "/resume", "Resumes %s from its offsets.", "Resumed"},
		"stop":    {http.MethodPut, "/stop", "Shuts down the tasks of %s. Its offsets can then be changed.", "Stopped"},
		"restart": {http.MethodPost, "/restart?includeTasks=true", "Restarts %s and all its tasks.", "Restarted"},
		"retry":   {http.MethodPost, "/restart?includeTasks=true&onlyFailed=true", "Restarts the failed parts of %s.", "Restarted"},
		"delete":  {http.MethodDelete, "", "Deletes %s with its settings. Its topics and offsets remain.", "Deleted"},
	}[in.Action]
	if !ok {
		return nil, invalid("There is no such action.")
	}
	name := connectorName{in.Name}
	p := &plan{Summary: fmt.Sprintf(a.summary, in.Name), Done: a.done + " " + in.Name + "."}
	p.apply = func() error { return c.askConnect(a.method, name.path()+a.path, nil, nil) }
	if a.method == http.MethodDelete {
		p.Confirm = in.Name
	}
	_, err := readConnector(c, name)
	return p, err
}

// seekConnector sets the offset of a partition or, without one, resets all offsets.
func seekConnector(c *call, in struct{ Name, Partition, Offset string }) (*plan, error) {
	name := connectorName{in.Name}
	if d, err := readConnector(c, name); err != nil || d.Summary.State != "Stopped" {
		return nil, cmp.Or(err, fail(http.StatusConflict, "Offsets can be changed only while the connector is stopped. Stop it first."))
	}
	if in.Partition == "" {
		return &plan{
			Summary: "Deletes all offsets of " + in.Name + ".", Warning: "It starts like a new connector, and may deliver everything again.", Confirm: in.Name, Done: "Reset the offsets.",
			apply: func() error { return c.askConnect(http.MethodDelete, name.path()+"/offsets", nil, nil) },
		}, nil
	}
	if !json.Valid([]byte(in.Partition)) || !json.Valid([]byte(in.Offset)) {
		return nil, invalid("The offset must be a JSON object, or null to delete it.")
	}
	body := map[string][]map[string]json.RawMessage{"offsets": {{"partition": []byte(in.Partition), "offset": []byte(in.Offset)}}}
	return &plan{
		Summary: "Sets the offset of " + in.Partition + ".", Warning: "Records between the old and the new offset are repeated or skipped.", Done: "Set the offset.",
		apply: func() error { return c.askConnect(http.MethodPatch, name.path()+"/offsets", body, nil) },
	}, nil
}
