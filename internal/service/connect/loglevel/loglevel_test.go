// SPDX-License-Identifier: Apache-2.0

package loglevel

import (
	"log/slog"
	"strings"
	"testing"
)

func TestLevelsFilter(t *testing.T) {
	var out strings.Builder
	levels := New()
	log := levels.Logger(slog.NewTextHandler(&out, nil))
	for _, step := range []struct {
		logger, level string
		lines         int
	}{{"org.reflections", "ERROR", 0}, {"connector.a", "debug", 1}, {"connector", "TRACE", 2}, {"org.apache", "DEBUG", 3}, {"ROOT", "WARN", 0}} {
		if _, err := levels.Set(step.logger, step.level); err != nil {
			t.Fatal(err)
		}
		out.Reset()
		log.Debug("worker")
		log.With("connector", "a").Debug("task")
		log.With("connector", "ab").Debug("task")
		if strings.Count(out.String(), "\n") != step.lines {
			t.Errorf("after %+v:\n%s", step, &out)
		}
	}
}
