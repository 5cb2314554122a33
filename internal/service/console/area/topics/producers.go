// SPDX-License-Identifier: Apache-2.0

package topics

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client/admin"
	"gregor/internal/client/observe"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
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
		all[key] = &producerRow{Key: key, Producer: view.Int64(producer), Partitions: observe.Unknown}
	}
	return all[key]
}

func (all producerRows) addState(p kadm.DescribedProducer) {
	r := all.row(fmt.Sprint(p.ProducerID), p.ProducerID)
	r.Partitions = max(r.Partitions, 0) + 1
	r.InTransaction = r.InTransaction || p.CurrentTxnStartOffset >= 0
	r.LastRecord = time.UnixMilli(max(r.LastRecord.UnixMilli(), p.LastTimestamp))
}

func (all producerRows) addWriter(w activity.Writer) {
	key := fmt.Sprint(w.Producer)
	if w.Producer < 0 {
		key = fmt.Sprintf("%q", []string{w.Client, w.Software, w.Principal, w.Host})
	}
	r := all.row(key, w.Producer)
	r.Client, r.Software, r.Host = w.Client, w.Software, w.Host
	r.User = strings.TrimPrefix(w.Principal, "User:")
	if w.Last.After(r.LastRecord) {
		r.LastRecord = w.Last
	}
}

func (all producerRows) addTransactionalIDs(c *route.Call) {
	var producers []int64
	for _, r := range all {
		producers = append(producers, int64(r.Producer))
	}
	ids, _ := admin.TransactionalIDs(c.Ctx, c.Admin(), producers) // The list is of use without them.
	for producer, id := range ids {
		if r := all[fmt.Sprint(producer)]; r != nil {
			r.TransactionalID = id
		}
	}
}

func listProducers(c *route.Call, in topicName) (rows []producerRow, err error) {
	s, t, err := c.Topic(in.Topic)
	if err != nil {
		return nil, err
	}
	if err := c.Require(acl.Topic, acl.Read, t.Name); err != nil {
		return nil, err
	}
	// A refusal ends the call. After any other error, some leaders may have answered.
	described, err := c.Admin().DescribeProducers(c.Ctx, partitionsOf(t))
	if err != nil && c.Explain(err).Status == http.StatusForbidden {
		return nil, err
	}
	all := producerRows{}
	described.EachProducer(all.addState)
	for _, w := range writers(c, s, activity.DetailsRequest{Topic: t.Name}) {
		all.addWriter(w)
	}
	if len(all) == 0 {
		return nil, err
	}
	all.addTransactionalIDs(c)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		rows = append(rows, *all[key])
	}
	return rows, nil
}

// writers returns connections that produce. Like the clients of a broker, they need Describe on the cluster.
func writers(c *route.Call, s *observe.Snapshot, ask activity.DetailsRequest) []activity.Writer {
	if !c.Visible().Cluster {
		return nil
	}
	return s.Details(c.Ctx, c.Client(), ask).Writers
}

// ClientsOfProducers names the connected clients of producers, by producer id.
func ClientsOfProducers(c *route.Call, s *observe.Snapshot, producers ...int64) map[int64]string {
	const maxAsked = 2000 // So many fit into a request.
	if len(producers) == 0 {
		return nil
	}
	names := map[int64]string{}
	for _, w := range writers(c, s, activity.DetailsRequest{Producers: producers[:min(len(producers), maxAsked)]}) {
		names[w.Producer] = cmp.Or(w.Client, "a client") + " at " + w.Host
	}
	return names
}
