// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose/diagnosis"
)

const (
	// reportTimeout limits the wait for brokers that do not respond. The report then says what it lacks.
	reportTimeout = 3 * time.Second
	// lagTolerance is how long a record may wait before the verdict objects. Tests are much shorter than the usual 30 seconds.
	lagTolerance = time.Second
	// reportedLines limits the lines about topics, and those about groups.
	reportedLines = 200
)

// Report describes the brokers for someone whose test has failed. It works in every state of the nodes.
func (c *Cluster) Report(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	events, warnings := c.history.eventsAndWarnings()
	var topics, groups []string
	var wg sync.WaitGroup
	wg.Go(func() { topics = c.ask(ctx, reportTopics) })
	wg.Go(func() { groups = c.ask(ctx, reportGroups) })
	wg.Wait()

	var text strings.Builder
	fmt.Fprintf(&text, "Gregor test broker at %s, seed %d\n", strings.Join(c.Addrs(), ","), c.cfg.Seed)
	for _, obstacle := range c.obstacles() {
		fmt.Fprintf(&text, "  %s\n", obstacle)
	}
	writeSection(&text, "Topics", topics)
	writeSection(&text, "Groups", groups)
	writeSection(&text, "Injected faults", events)
	writeSection(&text, "Warnings of the brokers", warnings)
	return text.String()
}

func writeSection(text *strings.Builder, title string, lines []string) {
	if len(lines) == 0 {
		fmt.Fprintf(text, "%s: none\n", title)
		return
	}
	fmt.Fprintf(text, "%s:\n", title)
	for _, line := range lines {
		fmt.Fprintf(text, "  %s\n", strings.Map(printable, line))
	}
}

// printable keeps the names that clients have chosen from breaking a line or controlling a terminal.
func printable(r rune) rune {
	if !unicode.IsPrint(r) {
		return unicode.ReplacementChar
	}
	return r
}

// ask returns the lines of a section, and the reason why there may be more.
func (c *Cluster) ask(ctx context.Context, section func(context.Context, *helperClient) ([]string, error)) []string {
	cl, err := c.newClient(kgo.RequestRetries(2))
	if err != nil {
		return []string{"unknown: " + err.Error()}
	}
	defer cl.Close()

	lines, err := section(ctx, cl)
	if len(lines) > reportedLines {
		lines = append(lines[:reportedLines], fmt.Sprintf("(%s left out)", plural.Count(len(lines)-reportedLines, "line")))
	}
	if err != nil {
		lines = append(lines, "incomplete: "+err.Error())
	}
	return lines
}

func reportTopics(ctx context.Context, cl *helperClient) (lines []string, _ error) {
	topics, err := cl.admin.ListTopics(ctx)
	if err != nil || len(topics) == 0 {
		return nil, err
	}
	// A partition whose offsets are missing is reported as such.
	starts, _ := cl.admin.ListStartOffsets(ctx, topics.Names()...)
	ends, _ := cl.admin.ListEndOffsets(ctx, topics.Names()...)
	stable, _ := cl.admin.ListCommittedOffsets(ctx, topics.Names()...)

	for _, t := range topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			start, end := offsetOf(starts, p), offsetOf(ends, p)
			line := fmt.Sprintf("%s-%d: start offset %s, end offset %s", p.Topic, p.Partition, number(start), number(end))
			if held := offsetOf(stable, p); held >= 0 && held < end {
				line += fmt.Sprintf(", open transaction from offset %d", held)
			}
			if len(p.Replicas) > 1 || p.Leader != 1 {
				line += fmt.Sprintf(", leader %d, replicas %v, in sync %v", p.Leader, p.Replicas, p.ISR)
			}
			lines = append(lines, line)
		}
	}
	return lines, nil
}

func offsetOf(listed kadm.ListedOffsets, p kadm.PartitionDetail) int64 {
	if o, ok := listed.Lookup(p.Topic, p.Partition); ok && o.Err == nil {
		return o.Offset
	}
	return diagnosis.Unknown
}

func number(n int64) string {
	if n < 0 {
		return "unknown"
	}
	return fmt.Sprint(n)
}

func reportGroups(ctx context.Context, cl *helperClient) (lines []string, _ error) {
	ids, listErr := cl.groupIDs(ctx)
	for _, id := range ids {
		o, err := admin.ObserveGroup(ctx, cl.Client, id)
		if err != nil {
			lines = append(lines, fmt.Sprintf("%s: unknown: %v", id, err))
			continue
		}
		lines = append(lines, describeObservation(o)...)
	}
	return lines, listErr
}

func describeObservation(o *admin.Observation) []string {
	members := plural.Count(len(o.Members), "member")
	lines := []string{fmt.Sprintf("%s: %s group, %s, %s, lag %s", o.ID, o.Type, o.State, members, totalLag(o.Partitions))}

	for _, m := range o.Members {
		var assigned []string
		for _, t := range m.Assigned.Sorted() {
			assigned = append(assigned, fmt.Sprintf("%s %v", t.Topic, t.Partitions))
		}
		owned := cmp.Or(strings.Join(assigned, ", "), "no partition")
		lines = append(lines, fmt.Sprintf("  member %s (client %s) has %s", m.ID, m.Client, owned))
	}

	for _, p := range o.Partitions {
		committed := "nothing committed"
		if p.Committed >= 0 {
			committed = fmt.Sprintf("committed %d", p.Committed)
		}
		verdict, reason := diagnosis.Judge(o.Facts[p.TopicPartition], lagTolerance)
		line := fmt.Sprintf("  %s-%d: %s, end offset %s, lag %s, verdict %s", p.Topic, p.Partition, committed, number(p.End), number(p.Lag), verdict)
		if reason != "" {
			line += ": " + reason
		}
		lines = append(lines, line)
	}
	return lines
}
