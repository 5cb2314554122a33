// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/connect/sql/internal/cursor"
	"gregor/connect/sql/internal/database"
	"gregor/internal/base/javaregexp"
	"gregor/internal/base/wait"
)

// connector spreads the tables over tasks, in the property "tables".
type connector struct{ planned []database.Table }

func (s *connector) Plan(ctx context.Context, c connect.Config, maxTasks int) (_ []connect.Config, err error) {
	if queryOf(c) != "" {
		return c.Repeat(1), nil
	}
	if s.planned, err = findTables(ctx, c); err != nil {
		return nil, err
	}
	if len(s.planned) == 0 {
		return nil, errors.New("no table matches; check the list of tables, table.types, the database in connection.url and the user's SELECT privilege")
	}
	tasks := c.With("tables", "").Repeat(min(maxTasks, len(s.planned)))
	for i, t := range s.planned {
		task := tasks[i%len(tasks)]
		task["tables"] = strings.TrimPrefix(task["tables"]+","+database.Postgres.Table(t), ",")
	}
	return tasks, nil
}

// Watch ignores an unreachable database, which the tasks report.
func (s *connector) Watch(ctx context.Context, c connect.Config) error {
	for {
		if err := wait.Sleep(ctx, c.Millis("table.poll.interval.ms")); err != nil {
			return err
		}
		if queryOf(c) != "" {
			continue
		}
		if tables, err := findTables(ctx, c); err == nil && !slices.Equal(tables, s.planned) {
			return nil
		}
	}
}

func (*connector) ExactlyOnce(c connect.Config) bool { return c.String("mode") == modeIncrementing }

func (*connector) ValidateOffsets(c connect.Config, positions []connect.Position) error {
	for _, p := range positions {
		if p.Offset != nil && p.Partition["query"] != "query" && (p.Partition["protocol"] != "1" || p.Partition["table"] == nil) {
			return errors.New(`a partition must be {"protocol":"1","table":"SCHEMA.NAME"} or {"query":"query"}`)
		}
		if _, err := newCursor(c, p.Offset, cursor.None, 0); err != nil {
			return err
		}
	}
	return nil
}

func findTables(ctx context.Context, c connect.Config) ([]database.Table, error) {
	filter, err := newTableFilter(c)
	if err != nil {
		return nil, err
	}
	_, conn, err := database.Connect(ctx, c, slog.New(slog.DiscardHandler)) // The tasks give the warnings.
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	pattern := c.String("schema.pattern")
	if !conn.Dialect().IsPostgres() {
		pattern = c.String("catalog.pattern")
	}
	tables, err := database.Tables(ctx, conn, pattern, c.List("table.types"))
	if err != nil {
		return nil, err
	}
	tables = slices.DeleteFunc(tables, filter.excludes)
	return tables, checkTopics(c, tables)
}

func checkTopics(c connect.Config, tables []database.Table) error {
	owners := map[string]database.Table{}
	for _, t := range tables {
		topic := topicOf(c, t)
		if other, ok := owners[topic]; ok {
			return fmt.Errorf("tables %s and %s would share the topic %s; leave one out", other, t, topic)
		}
		owners[topic] = t
	}
	return nil
}

func topicOf(c connect.Config, t database.Table) string {
	return c.String("topic.prefix") + regexp.MustCompile(`[^\w.-]`).ReplaceAllString(t.Name, "_")
}

type tableFilter struct{ include, exclude []*javaregexp.Pattern }

func newTableFilter(c connect.Config) (f tableFilter, err error) {
	compile := func(expressions, names string) (patterns []*javaregexp.Pattern) {
		sources := c.List(expressions)
		for _, t := range database.ParseTables(c.String(names)) {
			sources = append(sources, regexp.QuoteMeta(t.String()))
		}
		for _, source := range sources {
			p, cause := javaregexp.Compile(source)
			if cause != nil {
				err = connect.InvalidSetting(expressions, "%v", cause)
			}
			patterns = append(patterns, p)
		}
		return patterns
	}
	f = tableFilter{compile("table.include.list", "table.whitelist"), compile("table.exclude.list", "table.blacklist")}
	return f, err
}

func (f tableFilter) excludes(t database.Table) bool {
	selects := func(p *javaregexp.Pattern) bool { return matches(p, t) }
	return (len(f.include) > 0 && !slices.ContainsFunc(f.include, selects)) || slices.ContainsFunc(f.exclude, selects)
}

// matches tries the table's name with and without its schema.
func matches(p *javaregexp.Pattern, t database.Table) bool {
	short, _ := p.Match(t.Name)
	long, _ := p.Match(t.String())
	return short || long
}
