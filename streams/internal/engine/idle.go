// SPDX-License-Identifier: Apache-2.0

package engine

import (
	"gregor/streams/internal/cache"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

// onIdle lets the idle clock of a task move the stream time of the operator n. Feedback waits as it does during a record.
func onIdle(t *task.Task, n *plan.Node, advance func(cache.Stamp)) {
	guarded := guardUpdates(t, n, func(_, _ Ref, m meta) { advance(m.Stamp) })
	t.Register(task.Hooks{Node: n, Idle: func(at int64) { guarded(nil, nil, meta{Stamp: cache.Stamp{Time: at}}) }})
}
