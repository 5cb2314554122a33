// SPDX-License-Identifier: Apache-2.0

package activity

import (
	"math"
	"time"
)

// Unscheduled is an interval after which no point is ever late.
const Unscheduled time.Duration = math.MaxInt64

// Backup is what a broker knows of the backup points.
type Backup struct {
	Interval time.Duration `json:"interval"`          // Unscheduled if no points are expected
	Started  time.Time     `json:"started"`           // the broker
	Newest   time.Time     `json:"newest,omitzero"`   // of the complete points
	Partial  bool          `json:"partial,omitempty"` // a newer one is partial
	Failure  string        `json:"failure,omitempty"` // why this broker could not take the last one
	// Damaged counts the damaged points.
	Damaged int `json:"damaged,omitempty"`
	// Unverified is why this broker's checks of the points fail.
	Unverified string `json:"unverified,omitempty"`
	// Unpruned is for how long this broker has not finished pruning, if that is too long. PruningObstacle is the reason, if it is known.
	Unpruned        time.Duration `json:"unpruned,omitempty"`
	PruningObstacle string        `json:"pruning_obstacle,omitempty"`
}
