// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"gregor/connect"
	"gregor/connect/internal/listener"
)

// StatsD returns the plugin statsd-source, which receives StatsD metrics and writes a record for
// each measurement.
func StatsD() connect.Plugin {
	return connect.Plugin{
		Name: "statsd-source",
		Doc:  "Receives StatsD and DogStatsD metrics and writes a record for each measurement.",
		Settings: append(commonSettings(), []connect.Setting{
			{Name: "statsd.listener", Default: "BOTH", OneOf: []string{"UDP", "TCP", "BOTH"}, Doc: "The transport."},
			{Name: "statsd.port", Type: connect.SettingInt, Default: "8125", Check: connect.Between(1, 65535), Doc: "The port to listen on."},
			{Name: "statsd.listen.address", Default: "127.0.0.1", Required: true, Doc: "The address to listen on. 0.0.0.0 accepts metrics from other machines."},
			{Name: "statsd.signed.gauges", Default: "auto", OneOf: []string{"auto", "change", "value"}, Doc: "What a gauge with a sign is: a change, as in StatsD, or the value, as in DogStatsD. auto takes a negative one for the value if its line has fields of DogStatsD, such as tags."},
			{Name: "statsd.max.connections", Type: connect.SettingInt, Default: "1024", Check: connect.AtLeast(1), Doc: "Further connections are closed."},
		}...),
		Source: func() connect.Source { return statsdSource{} },
	}
}

type statsdSource struct{}

func (statsdSource) Plan(_ context.Context, c connect.Config, _ int) ([]connect.Config, error) {
	return c.Repeat(1), nil
}

func (statsdSource) Open(ctx context.Context, c connect.Config, task connect.Task) (_ connect.SourceTask, err error) {
	s := &statsdTask{task: task, topic: c.String("topic"), signed: c.String("statsd.signed.gauges")}
	if s.labels, err = fixedLabels(c); err != nil {
		return nil, err
	}
	s.Listener, err = listener.Listen(ctx, task, listener.Options{
		Address: net.JoinHostPort(strings.Trim(c.String("statsd.listen.address"), "[]"), c.String("statsd.port")),
		UDP:     c.String("statsd.listener") != "TCP", TCP: c.String("statsd.listener") != "UDP",
		MaxBytes: 64 << 10, MaxConnections: c.Int("statsd.max.connections"), Frame: listener.Line,
	})
	if err != nil {
		return nil, fmt.Errorf("%w (see statsd.port and statsd.listen.address)", err)
	}
	return s, nil
}

type statsdTask struct {
	*listener.Listener
	task    connect.Task
	topic   string
	signed  string // statsd.signed.gauges
	labels  map[string]any
	pending []listener.Message
	warned  bool
}

func (s *statsdTask) Read(ctx context.Context) (records []connect.Record, err error) {
	if len(s.pending) == 0 {
		s.pending, err = s.Next(ctx)
	}
	for len(s.pending) > 0 && len(records) < batchPoints {
		m := &s.pending[0]
		var line string
		line, m.Text, _ = strings.Cut(m.Text, "\n")
		if m.Text == "" {
			s.pending = s.pending[1:]
		}
		points, err := parseStatsD(line, s.signed, s.labels, m.Received)
		if m.Truncated {
			points = nil
			err = errors.New("the line is too long or incomplete")
		}
		if err != nil {
			s.skip(line, m.Sender, err)
		}
		for _, p := range points {
			records = append(records, p.record(s.topic))
		}
	}
	return records, err
}

// skip does not fail the task, whatever errors.tolerance says: anybody who reaches the port could stop it.
func (s *statsdTask) skip(line, sender string, cause error) {
	s.task.Count("lines_invalid", 1)
	if !s.warned {
		s.warned = true
		s.task.Log().Warn("skipped a line that is not a StatsD metric; further ones are only counted", "line", line[:min(len(line), 100)], "sender", sender, "error", cause)
	}
}
