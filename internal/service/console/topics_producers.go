// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/source"
	"gregor/internal/service/console/view"
)

// producerRow joins the state that partitions keep of a producer with its connections. Either may be missing.
type producerRow struct {
	Key                                           string
	Producer                                      view.Int64 // Unknown: it is not idempotent
	TransactionalID, Client, Software, User, Host string     `find:""`
	Partitions                                    int
	LastRecord                                    time.Time
	InTransaction                                 bool
}

// producerRows are by Key.
type producerRows map[string]*producerRow

func (all producerRows) row(key string, producer int64) *producerRow {
	if all[key] == nil {
		all[key] = &producerRow{Key: key, Producer: view.Int64(producer), Partitions: source.Unknown}
	}
	return all[key]
}

func (all producerRows) addState(p kadm.DescribedProducer) {
	r := all.row(fmt.Sprint(p.ProducerID), p.ProducerID)
	r.Partitions, r.InTransaction = max(r.Partitions, 0)+1, r.InTransaction || p.CurrentTxnStartOffset >= 0
	r.LastRecord = time.UnixMilli(max(r.LastRecord.UnixMilli(), p.LastTimestamp))
}

func (all producerRows) addWriter(w activity.Writer) {
	key := fmt.Sprint(w.Producer)
	if w.Producer < 0 {
		key = fmt.Sprintf("%q", []string{w.Client, w.Software, w.Principal, w.Host})
	}
	r := all.row(key, w.Producer)
	r.Client, r.Software, r.User, r.Host = w.Client, w.Software, strings.TrimPrefix(w.Principal, "User:"), w.Host
	if w.Last.After(r.LastRecord) {
		r.LastRecord = w.Last
	}
}

func listProducers(c *call, in topicName) (rows []producerRow, err error) {
	_, t, err := c.topic(in.Topic)
	if err = cmp.Or(err, c.require(acl.Topic, acl.Read, in.Topic)); err != nil {
		return nil, err
	}
	all, ids := producerRows{}, []int64{}
	described, err := c.admin().DescribeProducers(c.ctx, partitionsOf(t))
	described.EachProducer(all.addState)
	for _, w := range c.writers(activity.DetailsRequest{Topic: t.Name}) {
		all.addWriter(w)
	}
	if len(all) == 0 {
		return nil, err
	}
	for _, r := range all {
		ids = append(ids, int64(r.Producer))
	}
	named, _ := c.admin().ListTransactions(c.ctx, ids, nil) // the list is of use without names
	for id, txn := range named {
		if r := all[fmt.Sprint(txn.ProducerID)]; r != nil {
			r.TransactionalID = id
		}
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		rows = append(rows, *all[key])
	}
	return rows, nil
}
