// SPDX-License-Identifier: Apache-2.0

// Command jobs uses a topic as a work queue. Three workers of a share group compete for the jobs of one
// partition. A job that fails comes again after a pause, and after three attempts becomes a dead-letter record.
//
//	go run ./examples/jobs
package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/examples/internal/demo"
)

const (
	topic           = "jobs"
	deadLetterTopic = "dlq.jobs"
	group           = "workers"
)

var pictures = []string{"beach.jpg", "busy.jpg", "cat.jpg", "huge.jpg", "notes.txt", "forest.jpg", "harbour.jpg", "market.jpg"}

var errNoPicture = errors.New("not a picture")

func main() { demo.Main(run) }

func run(ctx context.Context, e *demo.Env) error {
	if err := createQueue(ctx, e); err != nil {
		return err
	}
	for _, name := range pictures {
		if err := e.Client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(name)}).FirstErr(); err != nil {
			return err
		}
	}
	fmt.Fprintf(e.Out, "%d jobs wait in the topic %s (Ctrl-C stops).\n", len(pictures), topic)
	return demo.Together(ctx,
		func(ctx context.Context) error { return work(ctx, e, "worker 1") },
		func(ctx context.Context) error { return work(ctx, e, "worker 2") },
		func(ctx context.Context) error { return work(ctx, e, "worker 3") },
		func(ctx context.Context) error { return showDeadLetters(ctx, e) })
}

// work takes one job at a time until ctx ends.
func work(ctx context.Context, e *demo.Env, worker string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(e.Brokers...), kgo.ShareGroup(group), kgo.ConsumeTopics(topic),
		kgo.MetadataMaxAge(10*time.Second), // The default finds a coordinator that has moved only after five minutes.
		kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, job := range fetches.Records() {
			fmt.Fprintf(e.Out, "%s  %-12s attempt %d: %s\n", worker, job.Value, job.DeliveryCount(), process(job))
		}
	}
}

// process does a job, acknowledges it in one of the three ways, and returns the outcome.
func process(job *kgo.Record) string {
	err := resize(string(job.Value), job.DeliveryCount())
	switch {
	case err == nil:
		job.Ack(kgo.AckAccept)
		return "done"
	case errors.Is(err, errNoPicture):
		job.Ack(kgo.AckReject) // Another attempt cannot help.
		return "rejected, " + err.Error()
	default:
		job.Ack(kgo.AckRelease)
		return "released, " + err.Error()
	}
}

// resize stands for the real work. It fails once for one picture, and always for another.
func resize(name string, attempt int32) error {
	time.Sleep(200 * time.Millisecond)
	switch {
	case !strings.HasSuffix(name, ".jpg"):
		return errNoPicture
	case name == "huge.jpg":
		return errors.New("out of memory")
	case name == "busy.jpg" && attempt == 1:
		return errors.New("the file is locked")
	}
	return nil
}

func showDeadLetters(ctx context.Context, e *demo.Env) error {
	return e.Follow(ctx, func(records []*kgo.Record) error {
		for _, r := range records {
			headers := map[string]string{}
			for _, h := range r.Headers {
				headers[h.Key] = string(h.Value)
			}
			fmt.Fprintf(e.Out, "%s  %-12s %s\n", deadLetterTopic, r.Value, headers["__dlq.errors.message"])
		}
		return nil
	}, deadLetterTopic)
}
