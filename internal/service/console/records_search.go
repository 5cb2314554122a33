// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"context"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/diagnose"
	"gregor/internal/service/console/record"
	"gregor/internal/service/console/view"
)

const (
	recordsPerPage    = 200
	recordsForFields  = 100
	defaultSearchRate = 64_000_000
	searchPatience    = 2 * time.Second
)

type recordQuery struct {
	recordSource
	Key, Filter  string
	Oldest       bool
	Since, Until int64       // milliseconds; 0: no bound
	Partition    *int32      // nil: all
	Offset       *view.Int64 // the first one in the order of the search
	Limit        int         // of matches
	// Rest continues an earlier search. For following, it has what was read.
	Rest []record.Range
}

type recordProgress struct {
	record.Update
	Columns     []string
	Unavailable []int32 // partitions
	Undecoded   int
	Bytes       int64
	Reached     int64
	Total, Left int64 // offsets at the start, and now
	LeftOut     int64 // offsets that a resumed following does not read
	Rest        []record.Range
	Ended       bool // tells the last event from a lost connection
}

// recordSearch is a search that has a place in the budget until its call ends.
type recordSearch struct {
	*topicReader
	record.Search
	filter      *record.Filter
	ranges      []record.Range
	unavailable []int32
}

func (c *call) searchBudget() (*record.Budget, error) {
	s := stateOf[struct {
		once   sync.Once
		budget record.Budget
		err    error
	}](c.Console)
	s.once.Do(func() {
		s.budget.BytesPerSecond, s.err = c.env.Settings.Int(settingPrefix+"search.bytes.per.second", defaultSearchRate, 0)
		if c.env.Node != nil {
			s.budget.Pressure = record.CPUPressure
		}
	})
	return &s.budget, s.err
}

func (c *call) startSearch(q recordQuery) (s *recordSearch, err error) {
	s = &recordSearch{}
	if s.topicReader, err = c.openRecords(q.recordSource); err != nil {
		return nil, err
	}
	if s.filter, err = record.NewFilter(s.decoder, q.Key, q.Filter); err != nil {
		return nil, invalid("The filter is not valid: %v", err)
	}
	person := ""
	if c.loginRequired() {
		person = c.person.Principal
	}
	release, err := s.log.Budget.Admit(c.ctx, person, searchPatience)
	if err != nil {
		return nil, fail(http.StatusTooManyRequests, "The search cannot start: %v.", err)
	}
	c.releases = append(c.releases, release)
	if dial := c.env.Dialer(s.actor); dial != nil {
		c.releases = append(c.releases, s.log.Connect(dial))
	}
	if err := s.findRanges(c.ctx, q); err != nil {
		return nil, err
	}
	var preferred []int32
	if q.Key != "" {
		preferred = record.KeyPartitions([]byte(q.Key), len(s.topic.Partitions))
	}
	s.Search = record.Search{Log: s.log, Oldest: q.Oldest, Match: func(r *kgo.Record) bool {
		return c.ctx.Err() == nil && (q.Since == 0 || r.Timestamp.UnixMilli() >= q.Since) && s.filter.Match(r)
	}}
	s.Start(s.ranges, preferred)
	return s, nil
}

func (s *recordSearch) findRanges(ctx context.Context, q recordQuery) (err error) {
	switch {
	case q.Since < 0, q.Until < 0, q.Until > 0 && q.Until <= q.Since:
		return invalid("The period must begin after 1970, and end after it begins.")
	case q.Offset != nil && *q.Offset < 0:
		return invalid("The offset must not be negative.")
	case q.Partition != nil && s.topic.Partition(*q.Partition) == nil:
		return notFound("The topic has no partition %d.", *q.Partition)
	case len(q.Rest) > len(s.topic.Partitions), slices.ContainsFunc(q.Rest, func(r record.Range) bool { return r.From < 0 || s.topic.Partition(r.Partition) == nil }):
		return invalid("The topic has changed. Search again.")
	case len(q.Rest) > 0:
		s.ranges = q.Rest
		return nil
	}
	var led, leaderless []int32
	for i, p := range s.topic.Partitions {
		switch {
		case q.Partition != nil && *q.Partition != int32(i):
		case p.Leader < 0:
			leaderless = append(leaderless, int32(i))
		default:
			led = append(led, int32(i))
		}
	}
	if len(led) == 0 {
		return kerr.LeaderNotAvailable
	}
	s.ranges, s.unavailable, err = s.log.Ranges(ctx, led, q.Since, q.Until)
	s.unavailable = append(s.unavailable, leaderless...)
	for i, r := range s.ranges {
		if q.Offset != nil && q.Oldest {
			s.ranges[i].From = max(r.From, *q.Offset)
		} else if q.Offset != nil {
			s.ranges[i].To = min(r.To-1, *q.Offset) + 1
		}
	}
	return err
}

func (s *recordSearch) progress(u record.Update) recordProgress {
	return recordProgress{Update: u, Columns: s.filter.Columns(), Unavailable: s.unavailable, Undecoded: s.filter.Undecoded, Bytes: s.Bytes, Reached: s.Reached}
}

func searchRecords(c *call, q recordQuery, send func(recordProgress) error) error {
	s, err := c.startSearch(q)
	if err != nil {
		return err
	}
	_, total := s.Rest()
	for wanted := min(cmp.Or(q.Limit, recordsPerPage), recordsPerPage); ; {
		rows, err := s.nextRows(c.ctx, wanted)
		if err := cmp.Or(c.ctx.Err(), s.checkAccess(c)); err != nil {
			return err
		}
		wanted -= len(rows)
		p := s.progress(record.Update{Rows: rows})
		p.Rest, p.Left = s.Rest()
		p.Total, p.Ended = total, wanted <= 0 || s.Done()
		if err := cmp.Or(send(p), err); err != nil || p.Ended {
			return err
		}
	}
}

// nextRows searches until the page is due for an update.
func (s *recordSearch) nextRows(ctx context.Context, wanted int) (rows []record.Preview, err error) {
	for start := time.Now(); err == nil && len(rows) < wanted && !s.Done() && time.Since(start) < record.UpdatePeriod; {
		var r *kgo.Record
		r, err = s.Step(ctx)
		if r != nil {
			rows = append(rows, s.filter.Preview(r))
		}
	}
	return rows, err
}

func followRecords(c *call, q recordQuery, send func(recordProgress) error) error {
	s, err := c.startSearch(recordQuery{recordSource: q.recordSource, Key: q.Key, Filter: q.Filter, Partition: q.Partition})
	if err != nil {
		return err
	}
	ranges, leftOut := record.Resume(s.ranges, slices.DeleteFunc(q.Rest, func(r record.Range) bool {
		return s.topic.Partition(r.Partition) == nil
	}))
	consumer, err := c.newClient(s.actor, s.log.FollowOptions(ranges)...)
	if err != nil {
		return err
	}
	defer consumer.Close()
	return record.Follow(c.ctx, consumer, ranges, s.filter, s.log.Budget, func(u record.Update) error {
		if err := s.checkAccess(c); err != nil {
			return err
		}
		p := s.progress(u)
		p.LeftOut = leftOut
		return send(p)
	})
}

func listRecordFields(c *call, in recordSource) ([]string, error) {
	s, err := c.startSearch(recordQuery{recordSource: in})
	fields := record.Fields{}
	for seen := 0; err == nil && seen < recordsForFields && !s.Done(); {
		var r *kgo.Record
		r, err = s.Step(c.ctx)
		if r != nil {
			fields.Add(s.decoder, r)
			seen++
		}
	}
	return slices.Sorted(maps.Keys(fields)), err
}

type recordExport struct {
	recordQuery
	Format string
}

func exportRecords(c *call, in recordExport, w io.Writer) error {
	if in.Limit < 0 || in.Limit > record.MaxExportRecords {
		return invalid("An export has at most %s.", diagnose.Count(record.MaxExportRecords, "record"))
	}
	s, err := c.startSearch(in.recordQuery)
	if err != nil {
		return err
	}
	if len(s.unavailable) > 0 {
		return fail(http.StatusServiceUnavailable, "Partition %d is not available, so the export would be incomplete.", s.unavailable[0])
	}
	e, err := record.NewExporter(w, in.Format, s.filter)
	if err != nil {
		return invalid("The export cannot start: %v.", err)
	}
	return cmp.Or(e.Export(c.ctx, &s.Search, cmp.Or(in.Limit, record.MaxExportRecords)), c.ctx.Err(), s.checkAccess(c))
}
