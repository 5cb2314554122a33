// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"time"

	"gregor/streams/internal/kafka"
	"gregor/streams/internal/task"
)

// surveyTimeout is how long a survey may take before the brokers count as unavailable.
const surveyTimeout = 5 * time.Second

func (s *session) takeSurvey(ctx context.Context) (*task.Survey, error) {
	sources := map[string]int32{}
	for _, sub := range s.program.Subtopologies {
		for _, t := range sub.Sources {
			sources[t.Name] = s.counts[t.Name]
		}
	}

	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	return s.client.Survey(ctx, sources)
}

// surveyForIdleClocks provides the surveys by which tasks close windows (task/idle.go). While the brokers fail, producers
// cannot deliver their records either, so the idle period begins again afterwards.
func (s *session) surveyForIdleClocks(ctx context.Context) error {
	idle := s.config.CloseIdleAfter
	if idle == 0 || len(s.workers) == 0 {
		return nil
	}

	var failedAt, warnedAt time.Time
	for kafka.Sleep(ctx, min(max(idle/4, idleTime), time.Second)) == nil {
		survey, err := s.takeSurvey(ctx)
		if err != nil {
			failedAt = time.Now()
		} else if time.Since(failedAt) > idle {
			s.latestSurvey.Store(survey)
		}

		if err != nil && ctx.Err() == nil && len(s.currentView().Tasks) > 0 && time.Since(warnedAt) > time.Minute {
			warnedAt = time.Now()
			s.config.Log.Warn("cannot tell whether the input is idle, so the clock closes no windows for now", "error", err)
		}
	}
	return nil
}

// offerSurvey gives each survey to a running task once.
func (w *worker) offerSurvey(r *replica) {
	if latest := w.latestSurvey.Load(); latest != r.offered {
		r.offered = latest
		r.task.OfferSurvey(latest)
	}
}
