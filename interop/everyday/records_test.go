//go:build interop

// SPDX-License-Identifier: Apache-2.0

package everyday

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"gregor/internal/testing/assert"
)

// This file has the jobs that send, read and count records.

func sendRecords(o *operator) {
	orders := o.name("orders")
	o.create(orders, 6, nil)
	o.run("gregor produce")

	// The records must be where Java's producer puts their keys.
	o.create(o.name("expected"), 6, nil)
	sent := []record{{Partition: byKey, Key: "ann", Value: "2 apples"}, {Partition: byKey, Key: "bob", Value: "1 pear"}}
	o.tryToProduce(o.name("expected"), sent, settings{"partitioner": "murmur2_random"})
	linesOf := func(topic string) (lines []string) {
		for _, r := range o.read(topic) {
			lines = append(lines, fmt.Sprintln(r.Partition, r.Offset, r.Key, r.Value))
		}
		return lines
	}
	want := linesOf(o.name("expected"))
	assert.Equal(o.t, "the number of expected records", len(want), len(sent))
	assert.Equal(o.t, "the records", linesOf(orders), want)
	o.run("gregor consume").prints(want...)
}

func readLast(o *operator) {
	// The newest records are spread unevenly, so the same number from each partition would be wrong.
	records := slices.Concat(numbered("early", 24, 3), numbered("late", 6, 1))
	var want []string
	for i := range records {
		aged(time.Duration(len(records)-i)*time.Second, records[i:i+1])
		want = append(want, records[i].Value)
	}
	o.create(o.name("orders"), 3, nil)
	o.produce(o.name("orders"), records)

	assert.Equal(o.t, "the last ten records", o.run("--last 10").lines(), want[20:])
}

func readTimeRange(o *operator) {
	within := slices.Concat(aged(165*time.Minute, numbered("first", 3, 3)), aged(75*time.Minute, numbered("last", 2, 3)))
	o.create(o.name("orders"), 3, nil)
	o.produce(o.name("orders"), slices.Concat(
		aged(181*time.Minute, numbered("before", 4, 3)), within, aged(45*time.Minute, numbered("after", 4, 3))))

	assert.Equal(o.t, "the records of the period", slices.Sorted(slices.Values(o.run("--until").lines())), valuesOf(within))
}

func search(o *operator) {
	o.create(o.name("orders"), 6, nil)
	o.produce(o.name("orders"), append(numbered("v", 30, 6),
		record{Partition: byKey, Key: "ann", Value: "2 apples"}, record{Partition: byKey, Key: "anna", Value: "1 pear"},
		record{Partition: byKey, Key: "bob", Value: "5 apples"}, record{Partition: byKey, Key: "ann", Value: "3 plums"}))

	assert.Equal(o.t, "the records of the key", o.run("--key").lines(), []string{"2 apples", "3 plums"})
	found := slices.Sorted(slices.Values(o.run("--filter").lines()))
	assert.Equal(o.t, "the records with the word", found, []string{"2 apples", "5 apples"})
}

func deleteKey(o *operator) {
	// The key is in two partitions, as it is after a topic has grown.
	customers := o.name("customers")
	others := numbered("v", 12, 6)
	o.create(customers, 6, settings{"cleanup.policy": "compact"})
	o.produce(customers, append(slices.Clone(others),
		record{Partition: 1, Key: "user-42", Value: "old address"}, record{Partition: 4, Key: "user-42", Value: "new address"}))

	o.run("max.compaction.lag.ms")
	o.run("--tombstone")
	o.wantSettings(customers, settings{"cleanup.policy": "compact", "max.compaction.lag.ms": "86400000"})

	o.tell("configure", customers, "max.compaction.lag.ms", "1000") // The test cannot wait for a day.
	o.wantRecords(customers, append(others, record{}, record{}))
	o.run("--key user-42").prints(`"value": ?null`).omits("address")
}

func raiseSizeLimit(o *operator) {
	const size = 10_000_000
	images := o.name("images")
	setting := regexp.MustCompile("librdkafka.*`(message.max.bytes)=(\\d+)`").FindStringSubmatch(readPage("topics.md"))
	if setting == nil {
		o.t.Fatal("the page has no setting for librdkafka's producer")
	}
	send := func() []string {
		return o.tryToProduce(images, sized(1, size), settings{setting[1]: setting[2]}).Errors
	}
	o.create(images, 1, nil)
	assert.Equal(o.t, "the errors under the default limit", send(), []string{"MSG_SIZE_TOO_LARGE"})

	o.run("max.message.bytes")
	o.run("--whole")
	o.run("--last 1").prints(row("%d", size))
	assert.Equal(o.t, "the errors under the new limit", send(), []string{})

	var sizes []int
	for _, r := range o.read(images) {
		sizes = append(sizes, r.Size)
	}
	assert.Equal(o.t, "the sizes that a consumer with default settings gets", sizes, []int{size, size})
}

// createCompacted returns when compaction has left 10 of the 300 records of a new topic.
func (o *operator) createCompacted(topic string) {
	records := numbered("v", 300, 1)
	for i := range records {
		records[i].Key = fmt.Sprint("k", i%10)
	}
	o.create(topic, 1, settings{"cleanup.policy": "compact", "max.compaction.lag.ms": "1000"})
	o.produce(topic, records)
	o.wantRecords(topic, records[290:])
}

func countRecords(o *operator) {
	orders := o.name("orders")
	o.create(orders, 3, nil)
	o.tell("transact", orders, numbered("aborted", 9, 3), false)
	o.tell("transact", orders, numbered("committed", 15, 3), true)
	o.wantRecords(orders, numbered("committed", 15, 3))
	o.run("--scan").says(" has 15 records$")

	o.suffix += "c"
	o.createCompacted(o.name("orders"))
	o.run("--scan").says(" has 10 records$")
	o.watch("topic list", `RECORDS \(AT MOST\)`, row("%s 1 3 300", o.name("orders")))
}

func readOneOffset(o *operator) {
	orders := o.name("orders")
	o.create(orders, 1, nil)
	o.produce(orders, numbered("v", 120, 1))
	assert.Equal(o.t, "the record", o.run("--from 42").omits("note").output, "42 k42 v42\n")

	o.tell("trim", orders, 0, 100)
	assert.Equal(o.t, "the output for a deleted record", o.run("--from 42").says("offset 42 .* deleted").output, "")
	o.run("--from 42", "--until 43", "--number 1").says("offset 42 .* deleted").prints(row("100 k100 v100"))
}

func findOutliers(o *operator) {
	records := numbered("v", 30, 3)
	records[16] = record{Partition: 1, Key: "large", Size: 90_000}
	records[20] = record{Partition: 2, Key: "smaller", Size: 9_500}
	records = append(records, slices.Repeat([]record{{Partition: byKey, Key: "hot", Value: "v"}}, 12)...)
	o.create(o.name("orders"), 3, nil)
	o.produce(o.name("orders"), records)

	o.run("%V").prints(`^9500 2 6\n90000 1 5\n\z`)
	o.run("uniq").prints(` 12 hot\n\z`)
}
