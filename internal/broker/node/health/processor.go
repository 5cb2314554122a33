// SPDX-License-Identifier: Apache-2.0

package health

import (
	"time"

	"gregor/internal/diagnose/condition"
)

const (
	// starvedDelay is the wait for a processor from which a tick counts as starved.
	starvedDelay = 300 * time.Millisecond
	// maxStarvedStep keeps one long pause of the process, such as that of a suspended machine, from being a condition.
	maxStarvedStep = 2 * time.Second
	// starvedDiscount is how many starved ticks count as one in the wait for a disk. The call may have returned long ago,
	// and wait for a processor itself, but a disk that does hang is still named in the end.
	starvedDiscount = 10
)

// processor judges whether the node gets the CPU time that it needs. It is pure.
type processor struct {
	// score rises by the length of each starved tick and falls with each other one, between 0 and slowAfter.
	score   time.Duration
	starved bool
	// delay is the wait of the last starved tick.
	delay time.Duration
}

func (p *processor) observe(late time.Duration) {
	if late >= starvedDelay {
		p.score = min(p.score+min(tick+late, maxStarvedStep), slowAfter)
		p.delay = late
	} else {
		p.score = max(p.score-tick, 0)
	}
	p.starved = p.score == slowAfter || (p.starved && p.score > 0)
}

// condition returns false if the node has none.
func (p *processor) condition(node int32) (condition.Condition, bool) {
	return condition.Condition{Kind: condition.Starved, Node: node, Delay: p.delay}, p.starved
}
