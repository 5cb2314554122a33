// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"time"

	"gregor/internal/diagnose/activity"
)

// Traffic is a history as a chart shows it. It has a value for each Step, the last at End.
type Traffic struct {
	End                             time.Time
	Step                            time.Duration
	Written, Read, Refused, Latency []float32
}

// TrafficOf converts a history, with rates in whole bytes.
func TrafficOf(h activity.History) Traffic {
	t := Traffic{End: time.UnixMilli(h.Last() * activity.Step.Milliseconds()), Step: activity.Step}
	for _, s := range h {
		t.Written = append(t.Written, float32(int64(s.Written)))
		t.Read = append(t.Read, float32(int64(s.Read)))
		t.Refused = append(t.Refused, s.Refused)
		t.Latency = append(t.Latency, s.Latency)
	}
	return t
}
