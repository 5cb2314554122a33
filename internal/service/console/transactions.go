// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/source"
	"gregor/internal/service/console/view"
)

func init() {
	areas = append(areas, area{name: "transactions", routes: func() []route {
		return []route{
			list("transactions", "Describe on each transactional id", listTransactions),
			change("transaction/abort", "Write on the transactional id; for a hanging one, Alter on the cluster", abortTransaction),
		}
	}})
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
	health
}

func listTransactions(c *call, _ none) (rows []transactionRow, err error) {
	s, err := c.snapshot()
	if err != nil {
		return nil, err
	}
	v, waiting := c.visible(), map[string][]string{}
	age := func(t time.Time) time.Duration { return max(s.At.Sub(t), 0).Round(time.Second) }
	for _, t := range s.Facts.Restricted(v).Transactions {
		waiting[t.ID] = append(waiting[t.ID], t.Waiting...)
		if t.ID == "" {
			rows = append(rows, transactionRow{
				Name: fmt.Sprintf("Producer %d in %s-%d", t.Producer, t.Topic, t.Partition), Target: transactionName{"", t.Topic, t.Partition}, Producer: view.Int64(t.Producer),
				Open: age(t.Since), Timeout: source.Unknown, Topics: []string{t.Topic}, Partitions: 1, Waiting: t.Waiting, health: healthOf(diagnose.Problem, "Hanging"),
			})
		}
	}
	for _, t := range s.Transactions {
		id := t.TransactionalID
		if !v.Transaction(id) {
			continue
		}
		row := transactionRow{
			Name: id, Target: transactionName{ID: id}, Producer: view.Int64(t.ProducerID), Open: age(time.UnixMilli(t.StartTimestamp)),
			Timeout: time.Duration(t.TimeoutMillis) * time.Millisecond, Waiting: admin.SortedSet(waiting[id]),
		}
		for _, topic := range t.Topics {
			if v.Topic(topic.Topic) {
				row.Topics, row.Partitions = append(row.Topics, topic.Topic), row.Partitions+len(topic.Partitions)
			}
		}
		row.health = transactionHealth(t.State, row.Open >= s.Facts.Tolerance, len(row.Waiting) > 0)
		rows = append(rows, row)
	}
	c.addClients(rows)
	return rows, nil
}

func (c *call) addClients(rows []transactionRow) {
	var ids []int64
	for _, r := range rows {
		ids = append(ids, int64(r.Producer))
	}
	names, _ := remember(c, "clients of transactions", servicePeriod, func() (map[int64]string, error) { return c.clientsOf(ids...), nil })
	for i, id := range ids {
		rows[i].Client = names[id]
	}
}

func transactionHealth(state string, overdue, awaited bool) health {
	switch {
	case state == "PrepareCommit":
		return healthOf(idle, "Committing")
	case state == "PrepareAbort":
		return healthOf(idle, "Aborting")
	case overdue && awaited:
		return healthOf(diagnose.Problem, "Blocks readers")
	case overdue:
		return healthOf(diagnose.Warning, "Open for long")
	}
	return healthOf("", "Open")
}

func abortTransaction(c *call, in transactionName) (*plan, error) {
	if in.ID == "" {
		return abortHanging(c, in)
	}
	described, err := c.admin().DescribeTransactions(c.ctx, in.ID)
	t := described[in.ID]
	if err = cmp.Or(err, t.Err); err != nil || t.State != "Ongoing" {
		return nil, cmp.Or(err, fail(http.StatusConflict, "%s has no open transaction any more.", in.ID))
	}
	return &plan{
		Summary: fmt.Sprintf("Aborts the transaction that %s began %s ago.", in.ID, diagnose.Duration(time.Since(time.UnixMilli(t.StartTimestamp)))),
		Warning: "Its records are discarded. The producer is fenced and must be restarted.", Command: diagnose.Command("txn end", in.ID), Done: "Aborted the transaction.",
		apply: func() error { return client.FenceProducer(c.ctx, c.client(), in.ID) },
	}, nil
}

func abortHanging(c *call, in transactionName) (*plan, error) {
	if err := c.require(acl.Topic, acl.Read, in.Topic); err != nil {
		return nil, err
	}
	// A transaction whose id the person may not describe would seem to hang, so the console asks as itself.
	// A standalone console has only the person's user.
	found, err := admin.BlockingTxns(c.ctx, kadm.NewClient(c.clientOf(c.env.Self())), kadm.TopicsSet{in.Topic: {in.Partition: {}}})
	if err != nil || len(found) == 0 || found[0].ID != "" {
		return nil, cmp.Or(err, fail(http.StatusConflict, "No transaction hangs in this partition."))
	}
	p := &plan{
		Summary: fmt.Sprintf("Aborts the transaction of producer %d in %s-%d, which no coordinator knows.", found[0].Producer, in.Topic, in.Partition),
		Warning: "Its records in this partition are discarded.", Command: diagnose.Command("txn end --at {}/{}", in.Topic, in.Partition), Done: "Aborted the transaction.",
		apply: func() error { return found[0].AbortHanging(c.ctx, c.admin()) },
	}
	if c.env.Node == nil {
		p.Warning += " " + diagnose.MayBeRunning + " If this one is running, its producer can still commit the rest of it."
		p.Confirm = fmt.Sprintf("%s-%d", in.Topic, in.Partition)
	}
	return p, nil
}
