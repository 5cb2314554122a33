// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
)

// fetchCoordinatorProblems asks one broker. Apache Kafka's brokers ignore the field.
func fetchCoordinatorProblems(ctx context.Context, cl *kgo.Client, broker int32) []extension.CoordinatorProblem {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	groups, txns := kmsg.NewPtrListGroupsRequest(), kmsg.NewPtrListTransactionsRequest()
	groups.UnknownTags.Set(extension.TagCoordinatorProblems, nil)
	txns.UnknownTags.Set(extension.TagCoordinatorProblems, nil)
	var all []extension.CoordinatorProblem
	for _, req := range []kmsg.Request{groups, txns} {
		resp, err := cl.Broker(int(broker)).Request(ctx, req)
		if err != nil {
			return all // fetchLogDirs reports brokers that do not respond
		}
		var tags *kmsg.Tags
		switch r := resp.(type) {
		case *kmsg.ListGroupsResponse:
			tags = &r.UnknownTags
		case *kmsg.ListTransactionsResponse:
			tags = &r.UnknownTags
		default:
			continue
		}
		tags.Each(func(tag uint32, b []byte) {
			var ts []extension.CoordinatorProblem
			if tag == extension.TagCoordinatorProblems && json.Unmarshal(b, &ts) == nil {
				all = append(all, ts...)
			}
		})
	}
	return all
}

// coordinatorProblemText describes the problem and its effect.
func coordinatorProblemText(t extension.CoordinatorProblem) string {
	whose, effect := "groups", "their consumers may read records again"
	if strings.HasPrefix(t.Topic, "__transaction") {
		whose, effect = "transactions", "their producers must be restarted"
	}
	at := fmt.Sprintf("%s-%d", t.Topic, t.Partition)
	if t.Failing != "" {
		return fmt.Sprintf("cannot load %s, whose %s wait: %s", at, whose, t.Failing)
	}
	var places []string
	for _, l := range t.Lost {
		if l.Next-l.From == 1 {
			places = append(places, fmt.Sprintf("offset %d", l.From))
		} else {
			places = append(places, fmt.Sprintf("offsets %d to %d", l.From, l.Next-1))
		}
	}
	if more := t.Losses - len(t.Lost); more > 0 {
		places = append(places, fmt.Sprintf("%d more places", more))
	}
	why := ""
	if len(t.Lost) > 0 {
		why = ": " + t.Lost[0].Reason
	}
	return fmt.Sprintf("has lost records of %s, at %s; the newest state of some %s is lost, and %s%s", at, strings.Join(places, ", "), whose, effect, why)
}

// coordinatorMessages returns a line for each coordinator problem, for status.
func (v *clusterView) coordinatorMessages(ctx context.Context, cl *kgo.Client) []string {
	found := make([][]extension.CoordinatorProblem, len(v.Brokers))
	var wg sync.WaitGroup
	for i, b := range v.Brokers {
		if !b.Fenced && v.unresponsive[b.ID] == nil {
			wg.Go(func() { found[i] = fetchCoordinatorProblems(ctx, cl, b.ID) })
		}
	}
	wg.Wait()
	var lines []string
	for i, b := range v.Brokers {
		for _, t := range found[i] {
			lines = append(lines, fmt.Sprintf("broker %d %s", b.ID, coordinatorProblemText(t)))
		}
	}
	return lines
}

// checkCoordinators is doctor's check of the coordinators.
func checkCoordinators(ctx context.Context, cl *kgo.Client, broker int32) []Finding {
	var list []Finding
	for _, t := range fetchCoordinatorProblems(ctx, cl, broker) {
		f := Finding{
			Check: fmt.Sprintf("coordinator of %s-%d", t.Topic, t.Partition),
			State: stateWarning, Found: fmt.Sprintf("broker %d %s", broker, coordinatorProblemText(t)),
			Do: "check the disk. To survive the loss of a disk, set offsets.topic.replication.factor and transaction.state.log.replication.factor to 3 before these topics are created"}
		if t.Failing != "" {
			f.State = stateProblem
			f.Do = "see the broker's log; the broker retries the load automatically"
		}
		list = append(list, f)
	}
	return list
}
