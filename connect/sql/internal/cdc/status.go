// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"slices"
	"strings"
	"sync"

	"gregor/connect"
)

// The parts of a status, in the order in which they are shown.
const (
	statusHarm = iota
	statusStart
	statusIncremental
	statusReview
	statusSlot
	statusDoubts
	statusParts
)

// status joins what the goroutines of a task wait for, so that none hides another's reason. It is safe for concurrent use.
type status struct {
	task connect.Task

	mu      sync.Mutex
	reasons [statusParts]string
}

func (s *status) set(part int, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reasons[part] == reason {
		return
	}

	s.reasons[part] = reason
	shown := slices.DeleteFunc(slices.Clone(s.reasons[:]), func(r string) bool { return r == "" })
	s.task.Waiting(strings.Join(shown, ", and for "))
}
