// SPDX-License-Identifier: Apache-2.0

// Command spark counts the page views of the example pageviews in three ways, and compares the totals: with that
// example's Streams program, and with the Spark job PageViews.java in the topic and in the Parquet files of s3-sink.
//
//	go run ./examples/spark
//
// It needs a JDK 17 or later and Maven, which fetches Spark and an S3 server.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"gregor/examples/internal/demo"
	"gregor/examples/internal/website"
	"gregor/internal/base/wait"
	"gregor/streams"
)

var jarsFlag = flag.String("jars", "", "directory for the downloads; default: gregor-spark-example in the user's cache directory")

// totals are the views of each path.
type totals map[string]int64

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) (err error) {
	jars, err := fetchJars(ctx, e, *jarsFlag)
	if err != nil {
		return err
	}
	if err := e.CreateTopics(ctx, 1, nil, website.Views, website.Suspects, website.Invalid); err != nil {
		return err
	}
	topology, pages := website.Topology()
	app, err := streams.Start(ctx, topology, streams.Config{Brokers: e.Brokers, Dir: e.Dir, ExactlyOnce: true, DeadLetter: website.Invalid})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, app.Close(context.Background())) }()
	if err := visit(ctx, e); err != nil {
		return err
	}

	s3, err := startS3(ctx, e, jars)
	if err != nil {
		return err
	}
	defer s3.stop()
	if err := archive(ctx, e, s3.url); err != nil {
		return err
	}
	topic, files, err := runSpark(ctx, e, jars, s3.url)
	if err != nil {
		return err
	}
	live, err := awaitStreams(ctx, streams.Query(app, pages), topic)
	if err != nil {
		return err
	}
	return compare(e, live, topic, files)
}

// awaitStreams gives the Streams program a minute to reach the totals, and returns those that it has by then.
func awaitStreams(ctx context.Context, pages streams.View[string, int64], want totals) (totals, error) {
	for began := time.Now(); ; {
		got, err := readPages(ctx, pages) // This fails while the program starts.
		if (err == nil && maps.Equal(got, want)) || time.Since(began) > time.Minute {
			return got, err
		}
		if err := wait.Sleep(ctx, 200*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

func readPages(ctx context.Context, pages streams.View[string, int64]) (totals, error) {
	all := totals{}
	for page, err := range pages.All(ctx) {
		if err != nil {
			return nil, err
		}
		all[page.Key] = page.Value
	}
	return all, nil
}

func compare(e *demo.Env, live, topic, files totals) error {
	paths := maps.Clone(live)
	maps.Copy(paths, topic)
	maps.Copy(paths, files)
	table := tabwriter.NewWriter(e.Out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "\nPAGE\tGO STREAMS\tSPARK, TOPIC\tSPARK, PARQUET")
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\n", path, live[path], topic[path], files[path])
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if !maps.Equal(live, topic) || !maps.Equal(live, files) {
		return errors.New("the totals differ; has another program sent page views meanwhile?")
	}
	fmt.Fprintln(e.Out, "\nAll three have the same totals.")
	return nil
}
