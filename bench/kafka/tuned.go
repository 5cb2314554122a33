// SPDX-License-Identifier: Apache-2.0

// Tuned clients find needless waits, which neither a comparison of answers nor a benchmark with default settings shows.
// A case is a load, a client library and its settings. It runs on Gregor and on Kafka in turns, and report.Runs judges the figures.
// tuned_cases.go has the table of cases, tuned_loads.go what they do, and tuned_clients.go the libraries.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gregor/bench/kafka/report"
)

// tunedRunLimit ends a run that hangs. It includes filling the run's topic.
const tunedRunLimit = 90 * time.Second

// tunedCase is a row of the table on one kind of cluster, with one of the row's libraries.
type tunedCase struct {
	tunedRow
	kind    *tunedCluster
	library library
}

func (c tunedCase) fullName() string {
	return c.kind.name + "/" + c.name + "/" + string(c.library)
}

func chooseTunedCases(expression string) ([]tunedCase, error) {
	pattern, err := regexp.Compile(expression)
	if err != nil {
		return nil, err
	}

	var chosen []tunedCase
	for _, kind := range tunedClusters {
		for _, c := range kind.cases(kind.rows) {
			if expression == "all" || pattern.MatchString(c.fullName()) {
				chosen = append(chosen, c)
			}
		}
	}
	if len(chosen) == 0 {
		return nil, errors.New("no case has such a name; -tuned all -list shows them")
	}
	return chosen, nil
}

func (kind *tunedCluster) cases(rows []tunedRow) []tunedCase {
	var cases []tunedCase
	for _, r := range rows {
		libraries := r.libraries
		if len(libraries) == 0 {
			libraries = []library{javaClient}
		}
		for _, l := range libraries {
			cases = append(cases, tunedCase{tunedRow: r, kind: kind, library: l})
		}
	}
	return cases
}

// measureTuned saves the table after each case, so that an interrupted run keeps what it has measured.
func measureTuned(ctx context.Context, o options, dir string, run report.Results) error {
	// A client that waits for its optimizing compiler would blur short figures.
	classPath := o.java.kafkaClassPath() + ":" + o.interop.javaClasses()
	tools := &jvm{flags: []string{"-XX:TieredStopAtLevel=1", "-XX:ThreadPriorityPolicy=0", "-cp", classPath}}
	defer tools.stop()

	var results []report.TunedCase
	page := fmt.Sprintf("# Tuned clients\n\n`%s` on %s. %s.\n\n", run.Command, run.Machine, strings.Join(run.Versions, "; "))
	page += report.TunedHeading
	fmt.Print(report.TunedHeading)
	record := func(result report.TunedCase) error {
		fmt.Print(result.Line())
		results = append(results, result)
		page += result.Line()
		summary, _ := report.TunedSummary(results)
		return os.WriteFile(filepath.Join(o.out, "tuned.md"), []byte(page+"\n"+summary+"\n"), 0o644)
	}

	for _, kind := range tunedClusters {
		cases := slices.DeleteFunc(slices.Clone(o.tuned), func(c tunedCase) bool { return c.kind != kind })
		if len(cases) == 0 {
			continue
		}
		s := tunedSession{kind: kind, filled: map[filledKey]*tunedTopic{}, session: &session{
			options: o, plan: plan{layout: layout{nodes: len(kind.ofNodes)}}, scratch: dir,
			clients: clients{tools: tools}, clusters: map[string]*cluster{},
		}}
		if err := s.runAll(ctx, cases, record); err != nil {
			return err
		}
	}

	summary, passed := report.TunedSummary(results)
	if o.allowSlow {
		passed = !slices.ContainsFunc(results, func(c report.TunedCase) bool { return c.Verdict() == report.Failed })
	}
	if !passed {
		return errors.New(summary)
	}
	log.Print(summary)
	return nil
}

// tunedSession runs the cases of one kind of cluster.
type tunedSession struct {
	*session
	kind   *tunedCluster
	filled map[filledKey]*tunedTopic // Cases that only read share their topics.
}

type filledKey struct {
	cluster *cluster
	content content
}

func (s tunedSession) runAll(ctx context.Context, cases []tunedCase, record func(report.TunedCase) error) error {
	defer func() {
		for _, c := range s.clusters {
			c.stop()
		}
	}()
	gregor, err := s.warmCluster(ctx, s.sides[0])
	if err != nil {
		return err
	}
	kafka, err := s.warmCluster(ctx, s.sides[1])
	if err != nil {
		return err
	}

	for _, c := range cases {
		result := report.TunedCase{Name: c.fullName(), Unit: cmp.Or(c.unit, report.Milliseconds)}
		result.Runs, result.Failure = s.compare(ctx, c, result.Unit, gregor, kafka)
		if c.awaitsFlushes && result.Verdict() == report.Slow {
			unsynced, err := s.warmCluster(ctx, unsyncedSide(s.sides[0]))
			if err != nil {
				return err
			}
			result.Unsynced, result.Failure = s.compare(ctx, c, result.Unit, unsynced, kafka)
		}

		if ctx.Err() != nil {
			return fmt.Errorf("interrupted in case %s: %w", result.Name, context.Cause(ctx))
		}
		if err := record(result); err != nil {
			return err
		}
		if err := errors.Join(gregor.alive(), kafka.alive()); err != nil {
			return err
		}
	}
	return nil
}

func unsyncedSide(of side) side {
	sides := knownSides(of.binary, "")
	return sides[slices.IndexFunc(sides, func(s side) bool { return s.name == "gregor-unsynced" })]
}

// warmCluster returns the cluster of a side. At the first call it starts the cluster, and runs the warm-up.
func (s tunedSession) warmCluster(ctx context.Context, of side) (*cluster, error) {
	if c := s.clusters[of.cluster]; c != nil {
		return c, nil
	}

	of.ofNodes = s.kind.ofNodes
	of.properties = slices.Concat(tunedProperties(s.nodes), of.properties)
	if s.kind.tiered {
		store, err := os.MkdirTemp(s.scratch, "store-")
		if err != nil {
			return nil, err
		}
		of.properties = append(of.properties, tierProperties(store, s.interop)...)
	}
	if err := s.ensureCluster(ctx, of, nil); err != nil {
		return nil, err
	}

	c := s.clusters[of.cluster]
	for _, warming := range s.kind.cases(s.kind.warmUp) {
		if _, err := s.runOnce(ctx, warming, c); err != nil {
			return nil, fmt.Errorf("warm-up of %s: %s: %w", of.name, warming.name, err)
		}
	}
	return c, nil
}

// compare runs a case on both clusters until its verdict is settled. A failure is never repeated, so that no wrong record is excused.
func (s tunedSession) compare(ctx context.Context, c tunedCase, unit report.Unit, gregor, kafka *cluster) (report.Runs, error) {
	var runs report.Runs
	for {
		var figures [2]float64
		for _, i := range turns(len(figures), len(runs)) {
			var err error
			figures[i], err = s.runOnce(ctx, c, []*cluster{gregor, kafka}[i])
			if err != nil {
				return runs, fmt.Errorf("%s: %w", s.sides[i].name, err)
			}
		}

		runs = append(runs, report.Pair{Gregor: figures[0], Kafka: figures[1]})
		if _, settled := runs.Judge(unit); settled {
			return runs, nil
		}
	}
}

func (s tunedSession) runOnce(ctx context.Context, c tunedCase, on *cluster) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, tunedRunLimit)
	defer cancel()
	r := &tunedRun{tunedCase: c, session: s, on: on, group: s.newTopicName() + "-group"}
	defer r.end()
	return c.load.measure(ctx, r)
}

// tunedRun is one run of a case on one cluster.
type tunedRun struct {
	tunedCase
	session  tunedSession
	on       *cluster
	group    string   // No other run has this name. It also serves as a transactional id or a client id.
	cleanups []func() // They end the run's clients.
}

func (r *tunedRun) end() {
	for _, cleanup := range slices.Backward(r.cleanups) {
		cleanup()
	}
}
