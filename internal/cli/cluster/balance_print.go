// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"io"

	"gregor/internal/balance"
	"gregor/internal/base/bytesize"
	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
)

// print shows the plan: a table, or with --json a document whose partitions
// kafka-reassign-partitions can read.
func (t *balanceTask) print(v *clusterView, plan *balance.Plan) error {
	if t.c.JSON {
		type row struct {
			Topic     string  `json:"topic"`
			Partition int32   `json:"partition"`
			Replicas  []int32 `json:"replicas"`
			From      []int32 `json:"from"`
			Bytes     int64   `json:"bytes"`
		}
		doc := struct {
			Version    int           `json:"version"`
			Partitions []row         `json:"partitions"`
			Before     []brokerLoad  `json:"before"`
			After      []brokerLoad  `json:"after"`
			Problems   []planProblem `json:"problems"`
		}{1, []row{}, nil, nil, []planProblem{}}
		for i := range plan.Before {
			doc.Before = append(doc.Before, brokerLoad(plan.Before[i]))
			doc.After = append(doc.After, brokerLoad(plan.After[i]))
		}
		for _, m := range plan.Moves {
			doc.Partitions = append(doc.Partitions, row{Topic: m.Topic, Partition: m.Index, Replicas: m.To, From: m.From, Bytes: m.Bytes})
		}
		for _, p := range plan.Problems {
			doc.Problems = append(doc.Problems, planProblem{p.Topic, p.Index, p.Text})
		}
		return command.PrintJSON(t.c.Env.Out, doc)
	}

	var rows [][]any
	for i, b := range plan.Before {
		a := plan.After[i]
		rack := ""
		if x, ok := v.broker(b.Broker); ok {
			rack = x.Rack
		}
		rows = append(rows, []any{
			b.Broker, rack, beforeAfterText(b.Replicas, a.Replicas),
			beforeAfterText(b.Leading, a.Leading), beforeAfterText(bytesize.Text(b.Bytes), bytesize.Text(a.Bytes)),
		})
	}
	if err := t.c.PrintTable(nil, []string{"broker", "rack", "replicas", "leaders", "on disk"}, rows); err != nil {
		return err
	}

	out := t.c.Env.Out
	for i, p := range plan.Problems {
		if i == maxListed {
			fmt.Fprintf(out, "... and %d more problems\n", len(plan.Problems)-i)
			break
		}
		fmt.Fprintf(out, "%s-%d: %s\n", p.Topic, p.Index, p.Text)
	}

	underWay := len(t.ownMoves(v.movesThatCanEnd()))
	if underWay > 0 {
		fmt.Fprintf(out, "%d partitions are being moved already; --execute waits for them, and then plans again\n", underWay)
	}
	isEmpty := len(plan.Moves)+len(plan.Elections) == 0
	if isEmpty && (len(plan.Problems) > 0 || underWay > 0) {
		fmt.Fprintln(out, "\nnothing can be moved now")
		return nil
	}
	if isEmpty {
		fmt.Fprintln(out, "\nnothing to do")
		return nil
	}

	if len(plan.Moves) > 0 {
		printPlannedMoves(out, plan)
	}
	if len(plan.Elections) > 0 {
		fmt.Fprintf(out, "\nthe first replica becomes the leader again in %s\n", plural.Count(len(plan.Elections), "partition"))
	}
	if !t.execute {
		fmt.Fprintln(out, "\nthis is a plan; --execute carries it out")
	}
	return nil
}

func printPlannedMoves(out io.Writer, plan *balance.Plan) {
	copies, bytes := plan.Copies()
	fmt.Fprintf(out, "\n%d partitions change, %d replicas are copied (%s)\n", len(plan.Moves), copies, bytesize.Text(bytes))
	for i, m := range plan.Moves {
		if i == maxListed {
			fmt.Fprintf(out, "  ... and %d more (--json shows all)\n", len(plan.Moves)-i)
			break
		}
		fmt.Fprintf(out, "  %s-%d: %s -> %s\n", m.Topic, m.Index, command.JoinIDs(m.From), command.JoinIDs(m.To))
	}
}

type brokerLoad struct {
	Broker   int32 `json:"broker"`
	Replicas int   `json:"replicas"`
	Leaders  int   `json:"leaders"` // as first replica
	Leading  int   `json:"leading"`
	Bytes    int64 `json:"bytes"`
}

type planProblem struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Text      string `json:"text"`
}

// beforeAfterText formats a figure before and after the plan.
func beforeAfterText(before, after any) string {
	if before == after {
		return fmt.Sprint(before)
	}
	return fmt.Sprintf("%v -> %v", before, after)
}
