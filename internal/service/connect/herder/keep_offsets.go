// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"maps"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/client/keepoffsets"
	"gregor/internal/service/connect/store"
)

// A sink's position is the offsets of its consumer group, which expire when the group has had no members for a week. A sink that
// was stopped or had failed for so long would write its topics again. So workers ask the brokers to keep these offsets.
//
// Every worker asks for every sink, whatever its state. The position then depends on no assignment and no leader, a task that
// counts as running while it waits outside its group is covered, and each worker knows the outcome when it reports a status.

// ExpiryWarning is for a sink that does not work, if its offsets cannot be kept.
const ExpiryWarning = "the sink's offsets may expire after offsets.retention.minutes (7 days by default), " +
	"and it would then read its topics again"

// Sinks has the configurations of sinks by their names.
type Sinks map[string]map[string]string

// KeepFunc calls keepoffsets.Ask for the group of a sink.
type KeepFunc func(ctx context.Context, name string, config map[string]string) (time.Duration, error)

// OffsetKeeper keeps the offsets of the sinks of one runtime from expiring. Err may be called while Run runs.
type OffsetKeeper struct {
	sinks store.Watched[map[string]keptSink]
}

// keptSink is the last request for a sink.
type keptSink struct {
	config   map[string]string
	schedule keepoffsets.Schedule
	err      error
}

// Run works until ctx ends.
func (k *OffsetKeeper) Run(ctx context.Context, list func(context.Context) Sinks, keep KeepFunc) {
	for wait.Sleep(ctx, idlePoll) == nil {
		before, after := k.sinks.Load(), map[string]keptSink{}
		for name, config := range list(ctx) {
			s := before[name]
			isDue := s.schedule.IsDue(time.Now()) || !maps.Equal(s.config, config)
			if isDue && ctx.Err() == nil {
				limited, cancel := context.WithTimeout(ctx, requestTimeout)
				interval, err := keep(limited, name, config)
				cancel()
				s.config, s.err = config, err
				s.schedule.Note(time.Now(), interval, err)
			}
			after[name] = s
		}
		k.sinks.Store(after)
	}
}

// Err returns why the last request for a sink has failed, or nil.
func (k *OffsetKeeper) Err(name string) error { return k.sinks.Load()[name].err }

func (h *Herder) keepOffsets(ctx context.Context) { h.Keeper.Run(ctx, h.sinks, h.Runtime.KeepOffsets) }

// sinks includes those whose plugin this worker lacks.
func (h *Herder) sinks(context.Context) Sinks {
	sinks := Sinks{}
	for name, c := range h.Snapshot().Connectors {
		if IsSink(h.Plugin(c).Type, c.Config) {
			sinks[name] = c.Config
		}
	}
	return sinks
}

// IsSink tells whether a connector is a sink. If the type of its plugin is unknown, its configuration decides.
func IsSink(pluginType string, config map[string]string) bool {
	hasTopics := config["topics"] != "" || config["topics.regex"] != ""
	return pluginType == "sink" || (pluginType == "unknown" && hasTopics)
}

// KeepOffsetsOf calls keepoffsets.Ask with the worker's own login.
func (h *Herder) KeepOffsetsOf(ctx context.Context, group string) (time.Duration, error) {
	return keepoffsets.Ask(ctx, h.client, group)
}
