// SPDX-License-Identifier: Apache-2.0

// Package transactions lists open and hanging transactions, and aborts them.
package transactions

import (
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/area/topics"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// Area returns the routes of transactions.
func Area() route.Area {
	return route.Area{Name: "transactions", Routes: []route.Route{
		route.List("transactions", "Describe on each transactional id", listTransactions),
		route.Change("transaction/abort", "Write on the transactional id; for a hanging one, Alter on the cluster", abortTransaction),
	}}
}

// transactionName is an id, or else the partition of a hanging transaction.
type transactionName struct {
	ID, Topic string
	Partition int32
}

type transactionRow struct {
	Name          string
	Target        transactionName
	Producer      view.Int64
	Client        string `find:""`
	Open, Timeout time.Duration
	Topics        []string `find:""`
	Partitions    int
	Waiting       []string // groups
	view.Health
}

func listTransactions(c *route.Call, _ route.None) (rows []transactionRow, err error) {
	s, err := c.Snapshot()
	if err != nil {
		return nil, err
	}
	v := c.Visible()
	waiting := map[string][]string{} // groups by transactional id
	for _, t := range s.Facts.Restricted(v).Transactions {
		waiting[t.ID] = append(waiting[t.ID], t.Waiting...)
		if t.ID == "" {
			row := hangingRow(s, t)
			if t.Link != "" {
				row.Health = view.HealthOf(diagnose.Warning, "Open in the source")
			}
			rows = append(rows, row)
		}
	}
	for _, t := range s.Transactions {
		if v.Transaction(t.TransactionalID) {
			rows = append(rows, openRow(s, t, v, waiting[t.TransactionalID]))
		}
	}
	addClients(c, s, rows)
	return rows, nil
}

func age(s *observe.Snapshot, since time.Time) time.Duration {
	return max(s.At.Sub(since), 0).Round(time.Second)
}

func hangingRow(s *observe.Snapshot, t diagnose.Transaction) transactionRow {
	return transactionRow{
		Name:     fmt.Sprintf("Producer %d in %s-%d", t.Producer, t.Topic, t.Partition),
		Target:   transactionName{Topic: t.Topic, Partition: t.Partition},
		Producer: view.Int64(t.Producer), Open: age(s, t.Since), Timeout: observe.Unknown,
		Topics: []string{t.Topic}, Partitions: 1, Waiting: t.Waiting,
		Health: view.HealthOf(diagnose.Problem, "Hanging"),
	}
}

func openRow(s *observe.Snapshot, t observe.Transaction, v diagnose.Visible, waiting []string) transactionRow {
	row := transactionRow{
		Name: t.TransactionalID, Target: transactionName{ID: t.TransactionalID}, Producer: view.Int64(t.ProducerID),
		Open: age(s, time.UnixMilli(t.StartTimestamp)), Timeout: time.Duration(t.TimeoutMillis) * time.Millisecond,
		Waiting: admin.SortedSet(waiting),
	}
	for _, topic := range t.Topics {
		if v.Topic(topic.Topic) {
			row.Topics = append(row.Topics, topic.Topic)
			row.Partitions += len(topic.Partitions)
		}
	}
	row.Health = transactionHealth(t.State, row.Open >= s.Facts.Tolerance, len(row.Waiting) > 0)
	return row
}

func addClients(c *route.Call, s *observe.Snapshot, rows []transactionRow) {
	var ids []int64
	for _, r := range rows {
		ids = append(ids, int64(r.Producer))
	}
	// The error is ignored because the function below returns none.
	names, _ := route.Remember(c, "clients of transactions", route.ServicePeriod, func() (map[int64]string, error) {
		return topics.ClientsOfProducers(c, s, ids...), nil
	})
	for i, id := range ids {
		rows[i].Client = names[id]
	}
}

func transactionHealth(state string, overdue, awaited bool) view.Health {
	switch {
	case state == "PrepareCommit":
		return view.HealthOf(view.Idle, "Committing")
	case state == "PrepareAbort":
		return view.HealthOf(view.Idle, "Aborting")
	case overdue && awaited:
		return view.HealthOf(diagnose.Problem, "Blocks readers")
	case overdue:
		return view.HealthOf(diagnose.Warning, "Open for long")
	}
	return view.HealthOf("", "Open")
}

func abortTransaction(c *route.Call, in transactionName) (*route.Plan, error) {
	if in.ID == "" {
		return abortHanging(c, in)
	}
	if err := c.Need(acl.TransactionalID, acl.Write, in.ID); err != nil {
		return nil, err
	}
	var t kadm.DescribedTransaction
	err := admin.AwaitCoordinator(c.Ctx, func() (err error) {
		t, err = admin.DescribeTransaction(c.Ctx, c.Admin(), in.ID)
		return err
	})
	if err != nil {
		return nil, err
	}
	if t.State != "Ongoing" {
		return nil, route.Fail(http.StatusConflict, "%s has no open transaction any more.", in.ID)
	}

	c.DependOn("producer %d began it in epoch %d at %d", t.ProducerID, t.ProducerEpoch, t.StartTimestamp)
	open := time.Since(time.UnixMilli(t.StartTimestamp))
	return &route.Plan{
		Summary: fmt.Sprintf("Aborts the transaction that %s began %s ago.", in.ID, diagnose.Duration(route.AsShown(c, "age", open))),
		Warning: "Its records are discarded. The producer is fenced and must be restarted.",
		Command: diagnose.Command("txn end", in.ID),
		Done:    fmt.Sprintf("Aborted the transaction that %s began %s ago.", in.ID, diagnose.Duration(open)),
		Apply: func() error {
			return admin.AwaitCoordinator(c.Ctx, func() error { return client.FenceProducer(c.Ctx, c.Client(), in.ID) })
		},
	}, nil
}

func abortHanging(c *route.Call, in transactionName) (*route.Plan, error) {
	if err := c.Require(acl.Topic, acl.Read, in.Topic); err != nil {
		return nil, err
	}
	// A transaction whose id the caller may not describe would seem to hang, so the console asks as itself.
	// A standalone console has only the caller's user.
	var found []admin.BlockingTxn
	err := admin.AwaitCoordinator(c.Ctx, func() (err error) {
		self := kadm.NewClient(c.ClientOf(c.Env.Self()))
		found, err = admin.BlockingTxns(c.Ctx, self, kadm.TopicsSet{in.Topic: {in.Partition: {}}})
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(found) == 0 || found[0].ID != "" {
		return nil, route.Fail(http.StatusConflict, "No transaction hangs in this partition.")
	}

	c.DependOn("it began in epoch %d at offset %d", found[0].Epoch, found[0].StableOffset)
	c.DependOnTopics(in.Topic)
	p := &route.Plan{
		Summary: fmt.Sprintf("Aborts the transaction of producer %d in %s-%d, which no coordinator knows.", found[0].Producer, in.Topic, in.Partition),
		Warning: "Its records in this partition are discarded.",
		Command: diagnose.Command("txn end --at {}/{}", in.Topic, in.Partition),
		Done:    fmt.Sprintf("Aborted the transaction of producer %d in %s-%d.", found[0].Producer, in.Topic, in.Partition),
		Apply:   func() error { return found[0].AbortHanging(c.Ctx, c.Admin()) },
	}
	if c.Env.Node == nil {
		p.Warning += " " + diagnose.MayBeRunning + " If this one is running, its producer can still commit the rest of it."
		p.Confirm = fmt.Sprintf("%s-%d", in.Topic, in.Partition)
	}
	return p, nil
}
