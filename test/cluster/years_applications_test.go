// SPDX-License-Identifier: Apache-2.0

//go:build cluster && years && linux && amd64

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// This file has the applications that write, and years_readers_test.go has those that read.
//
//	a running producer    → orders   → a classic group and a consumer group; a new group each day
//	                      → archive  → the sink; the topic is tiered
//	                      → jobs     → a share group
//	                      → profiles   (compacted: keys come and go)
//	transactions          → payments → Streams → counts
//	monthly jobs          → invoices → Streams and both groups
//	a file → the source   → lines
//	the gateway           → a new topic each month, with a schema from the registry
const (
	jobsTopic     = "app-jobs"
	profilesTopic = "app-profiles"
	invoicesTopic = "app-invoices"
	countsTopic   = "app-counts"
	linesTopic    = "app-lines"

	localRetention = 2 * oneDay
	// dailyRecords is how many records an application writes to each partition in a working day.
	dailyRecords = 20
)

type applications struct {
	serial                    atomic.Int64 // makes values unique
	producer, monthlyProducer *kgo.Client
	cashier                   transactor
	profiles                  []*kgo.Record // are deleted on the next working day
	gatewayTopic              string

	// These have the time of the last use, by name.
	abandonedGroups, abandonedIDs, deletedTopics map[string]time.Time

	consumers                      []func() // stop the consumers and Streams; nil while those are stopped
	billing, shipping, queue, sink *delivery
	sinkIsStopped                  bool
	sinkBytes                      int64 // is how much of the sink's file was checked
	counts, lines                  *exactResult
}

func (y *years) startApplications() {
	y.abandonedGroups, y.abandonedIDs, y.deletedTopics = map[string]time.Time{}, map[string]time.Time{}, map[string]time.Time{}
	y.createTopic(ordersTopic, oneWeek, "")
	y.createTopic(paymentsTopic, oneWeek, "")
	y.createTopic(jobsTopic, 3*oneWeek, "")
	y.createTopic(invoicesTopic, 10*oneWeek, "")
	y.createTopic(archiveTopic, 7*oneWeek, fmt.Sprint("-c remote.storage.enable=true -c local.retention.ms=", localRetention.Milliseconds()))
	y.createTopic(profilesTopic, 0, "-c cleanup.policy=compact")
	y.run("topic create -c cleanup.policy=compact " + countsTopic)
	// The source stamps its records with its node's clock, so their retention must exceed that clock's error.
	y.run(fmt.Sprint("topic create ", linesTopic, " -c retention.ms=", (largestClockError*oneDay + oneWeek).Milliseconds()))
	y.run("config set group:app-queue share.auto.offset.reset=earliest")
	y.replaceGatewayTopic()

	const text = "org.apache.kafka.connect.storage.StringConverter"
	y.putConnector("copy", map[string]string{
		"connector.class": "file-sink", "topics": archiveTopic, "file": y.path("sink.txt"), "key.converter": text, "value.converter": text,
		"consumer.override.heartbeat.interval.ms": "300",
	})
	y.putConnector("tail", map[string]string{
		"connector.class": "file-source", "topic": linesTopic, "file": y.path("source.txt"), "value.converter": text,
		"exactly.once.support": "required",
	})

	y.producer, y.monthlyProducer = y.appClient(), y.appClient()
	y.cashier.id = "app-cashier"
	y.startReaders()
}

// work is one working day.
func (y *years) work() {
	y.awaitReplicas()
	if y.onHoliday {
		together(y.awaitReaders, y.awaitMembers)
		return
	}

	together(y.writeRecords, y.pay, y.appendLines, y.useServices)
	together(y.awaitReaders, func() { y.readOnce(fmt.Sprint("app-visitor-", y.today), ordersTopic) })
}

func together(steps ...func()) {
	var running sync.WaitGroup
	for _, step := range steps {
		running.Go(step)
	}
	running.Wait()
}

// newRecords returns records with unique values for each partition of the topics.
func (y *years) newRecords(topics ...string) (records []*kgo.Record) {
	for _, topic := range topics {
		partitions := len(y.accounts[topic].partitions)
		for i := range partitions * dailyRecords {
			records = append(records, &kgo.Record{
				Topic: topic, Partition: int32(i % partitions), Timestamp: wallTime().Truncate(time.Millisecond),
				Key:   fmt.Append(nil, topic, "-", i%7),
				Value: fmt.Appendf(nil, "%s of day %03d, number %07d", topic, y.today, y.serial.Add(1)),
			})
		}
	}
	return records
}

func (y *years) writeRecords() {
	records := y.newRecords(ordersTopic, archiveTopic, jobsTopic)
	for _, old := range y.profiles {
		records = append(records, &kgo.Record{Topic: old.Topic, Partition: old.Partition, Key: old.Key, Timestamp: records[0].Timestamp})
	}
	profiles := y.newRecords(profilesTopic)
	for _, r := range profiles {
		r.Key = r.Value
	}
	if y.today > 0 { // The keys of the first day must stay for ever.
		y.profiles = profiles
	}
	y.write(y.producer, append(records, profiles...))
}

func (y *years) write(client *kgo.Client, records []*kgo.Record) {
	ctx, cancel := context.WithTimeout(y.t.Context(), await.Limit)
	defer cancel()
	for _, result := range client.ProduceSync(ctx, records...) {
		if result.Err != nil {
			y.find("a write is refused", "%s: %v", result.Record.Topic, result.Err)
			continue
		}
		y.enter([]*kgo.Record{result.Record})
	}
}

// transactor is an application that starts a new client after an error, as it must once its transactional id has expired.
type transactor struct {
	id     string
	client *kgo.Client
}

func (x *transactor) close() {
	if x.client != nil {
		x.client.Close()
		x.client = nil
	}
}

func (y *years) transact(x *transactor, topic string, end kgo.TransactionEndTry) {
	y.reach("a transaction ends", func(ctx context.Context) (err error) {
		if x.client == nil {
			x.client = y.appClient(kgo.TransactionalID(x.id), kgo.TransactionTimeout(await.Limit))
		}
		defer func() {
			if err != nil {
				x.close()
			}
		}()

		records := y.newRecords(topic)
		if err := x.client.BeginTransaction(); err != nil {
			return err
		}
		if err := x.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}

		// Only an answer tells the outcome, so the end gets all the time.
		ctx, cancel := context.WithTimeout(y.t.Context(), await.Limit)
		defer cancel()
		if err := x.client.EndTransaction(ctx, end); err != nil {
			y.note("the account takes a transaction of %s as aborted: %v", x.id, err)
			return err
		}
		if end == kgo.TryCommit {
			y.enter(records)
		}
		return nil
	})
}

// transactOnce commits one transaction, and abandons the transactional id.
func (y *years) transactOnce(id, topic string) {
	x := &transactor{id: id}
	defer x.close()
	y.abandonedIDs[id] = wallTime()
	y.transact(x, topic, kgo.TryCommit)
}

func (y *years) pay() {
	y.transact(&y.cashier, paymentsTopic, kgo.TryAbort)
	y.transact(&y.cashier, paymentsTopic, kgo.TryCommit)
	y.transactOnce(fmt.Sprint("app-visitor-", y.today), paymentsTopic)
}

// runMonthlyJobs uses a producer id, a transactional id and a group that have expired since the last month.
func (y *years) runMonthlyJobs() {
	y.write(y.monthlyProducer, y.newRecords(invoicesTopic))
	y.transactOnce("app-monthly", invoicesTopic)
	y.readOnce("app-monthly", archiveTopic)
	y.awaitReaders()
	if len(y.running()) == len(y.nodes) {
		y.deleteTopic(y.gatewayTopic)
		y.replaceGatewayTopic()
	}
}

func (y *years) appendLines() {
	var text strings.Builder
	for i := range dailyRecords {
		line := fmt.Sprintf("line %d of day %03d", i, y.today)
		y.lines.expect(line)
		text.WriteString(line + "\n")
	}
	file := assert.Must(os.OpenFile(y.path("source.txt"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	defer file.Close()
	assert.Must(file.WriteString(text.String()))
}

func (y *years) replaceGatewayTopic() {
	y.gatewayTopic = fmt.Sprint("app-clicks-", y.months)
	y.operate("topic create " + y.gatewayTopic)
}

func (y *years) useServices() {
	const schema = `{"schema":"\"string\""}`
	registered := y.callService("the registry answers", registryPort, http.MethodPost, "/subjects/clicks/versions", schema)
	var result struct{ ID int }
	if err := json.Unmarshal(registered, &result); registered != nil && (err != nil || result.ID != 1) {
		y.find("the schema's id has changed", "got %s, want 1", registered)
	}

	y.callService("the gateway writes", gatewayPort, http.MethodPost, "/v3/clusters/-/topics/"+y.gatewayTopic+"/records",
		`{"value":{"schema_id":1,"data":"click"}}`)
	y.callService("the console lets a user in", consolePort, http.MethodPost, "/console/api/login",
		`{"user":"admin","password":"`+password+`"}`)
}

// callService begins with another node each day, and goes on to the next node after a failure.
func (y *years) callService(condition, port, method, path, body string) (response []byte) {
	nodes, next := y.running(), y.nights
	y.reach(condition, func(ctx context.Context) (err error) {
		next++
		response, err = y.call(ctx, method, nodes[next%len(nodes)].url(port)+path, body)
		var result struct {
			Code int `json:"error_code"`
		}
		if json.Unmarshal(response, &result) == nil && result.Code > http.StatusOK {
			return fmt.Errorf("%s", response)
		}
		return err
	})
	return response
}
