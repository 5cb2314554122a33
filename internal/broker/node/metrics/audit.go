// SPDX-License-Identifier: Apache-2.0

package metrics

const (
	auditWaiting = "gregor_audit_records_waiting"
	auditDropped = "gregor_audit_records_dropped_total"
)

var auditRows = []row{
	{auditWaiting, gauge, nil, "Audit records that are not written yet, summed over the file and the topic.", ""},
	{auditDropped, counter, nil, "Audit records that exceeded a limit and were only counted.", ""},
}

func (c *collection) audit() {
	var waiting, dropped int64
	if c.s.Audit != nil {
		waiting, dropped = c.s.Audit()
	}
	c.send(auditWaiting, float64(waiting))
	c.send(auditDropped, float64(dropped))
}
