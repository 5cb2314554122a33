// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"math"
	"time"

	"gregor/internal/broker/replica/inflight"
)

// writeLetters writes dead letters until none is left.
//
// Differs from Kafka, which archives a record without its letter if the topic is missing, or after five
// attempts. Here the record waits until the letter is written, or the group has no dead-letter topic.
func (p *partition) writeLetters() {
	counts := &p.service.counts
	failures, logged := 0, ""
	for p.ended() == nil {
		p.mu.Lock()
		letters := p.window.Letters()
		p.writingLetters = len(letters) > 0
		p.mu.Unlock()
		if len(letters) == 0 {
			return
		}
		g := p.settings()
		if g.DeadLetterTopic == "" {
			p.change(g, func(w *inflight.Window, _ time.Time) { counts.discarded.Add(w.LettersDone(letters, math.MaxInt64)) })
			continue
		}
		counts.letterWrites.Add(1)
		last, err := p.service.cfg.DeadLetters.Write(p.ctx, p.key.Group, g, p.log, letters)
		if err == nil {
			failures, logged = 0, ""
			p.change(g, func(w *inflight.Window, _ time.Time) { counts.letters.Add(w.LettersDone(letters, last)) })
			continue
		}
		counts.letterFailures.Add(1)
		warning := err.Error()
		if warning != logged && p.ended() == nil {
			logged = warning
			p.warn("dead-letter records cannot be written; their records wait", err)
		}
		failures++
		p.backOff(failures)
	}
}
