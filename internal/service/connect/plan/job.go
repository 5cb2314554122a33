// SPDX-License-Identifier: Apache-2.0

// Package plan decides which worker of a Connect group runs which connector and task, and has the messages of
// the group's protocol (KIP-415). It has no side effects: the time is an argument.
package plan

import (
	"cmp"
	"strconv"
)

// Job is a connector or one of its tasks.
type Job struct {
	Connector string
	Task      int // -1: the connector itself
}

// ConnectorJob returns the job of the connector itself.
func ConnectorJob(name string) Job { return Job{name, -1} }

// IsTask reports whether the job is a task.
func (j Job) IsTask() bool { return j.Task >= 0 }

// String returns the connector's name, or a task's id such as orders-0.
func (j Job) String() string {
	if j.IsTask() {
		return j.Connector + "-" + strconv.Itoa(j.Task)
	}
	return j.Connector
}

// Compare orders jobs by connector and task.
func (j Job) Compare(other Job) int {
	return cmp.Or(cmp.Compare(j.Connector, other.Connector), cmp.Compare(j.Task, other.Task))
}
