//go:build interop

// SPDX-License-Identifier: Apache-2.0

package console

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/everynode"
)

// recordsTab is the console beside a producer.
type recordsTab struct {
	*consolePage
	producer *kgo.Client
}

func (p recordsTab) produce(records ...*kgo.Record) {
	p.t.Helper()
	p.check(p.producer.ProduceSync(p.t.Context(), records...).FirstErr())
}

func (p recordsTab) search(label, text string, results ...string) {
	p.t.Helper()
	p.fill(label, text)
	p.click("Search")
	p.see(results...)
}

func recordsOrders(count int) (orders []*kgo.Record) {
	for i := range count {
		orders = append(orders, &kgo.Record{
			Topic: "orders", Key: fmt.Appendf(nil, "c-%05d", i*7919%100000),
			Timestamp: time.Now().Add(time.Duration(i-count) * 731 * time.Millisecond),
			Value:     fmt.Appendf(nil, `{"id":%d,"total":%d.90,"currency":"EUR","lines":[{"sku":"LAMP-02","count":1}]}`, 73314510714175001+i, i*37%250),
			Headers:   []kgo.RecordHeader{{Key: "region", Value: []byte("eu")}, {Key: "traceparent", Value: []byte("00-4bf92f3577b34da6")}},
		})
	}
	return orders
}

func TestConsoleRecords(t *testing.T) {
	// The test runs alone, because Follow drops records when the server is slow.
	s := startConsoleServer(t, "message.max.bytes=20000000")
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.Addr), kgo.ProducerBatchMaxBytes(16<<20))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	admin := kadm.NewClient(producer)
	_, err = admin.CreateTopic(t.Context(), 6, 1, map[string]*string{"gregor.doc": new("Orders of the web shop, by customer.")}, "orders")
	_, other := admin.CreateTopics(t.Context(), 1, 1, nil, "awkward", "failed")
	p := recordsTab{openConsole(t, s.url), producer}
	p.check(errors.Join(err, other))
	p.produce(recordsOrders(250)...)
	offsets := kadm.Offsets{}
	for partition := range int32(6) {
		offsets.AddOffset("orders", partition, 1, -1)
	}
	everynode.CommitOffsets(t, producer, "billing", offsets)

	p.searchOrders()
	p.sendAndFollow()
	p.followWithInterruptions(s)
	p.showAwkwardRecords()
	p.visit("topics/__consumer_offsets/records?filter=key.data.partition==3", "1 found", `"group":"billing"`, `"offset":1`)
}

func (p recordsTab) searchOrders() {
	p.visit("topics/orders", "Orders of the web shop", "200 found in 200 of 250")
	p.click("Continue")
	p.see("250 found, search complete")
	p.search("Filter", "value.total >", "The filter is not valid")
	p.fill("Filter", "value.to")
	p.until(`document.querySelector("[role=option]")?.textContent == "value.total"`)
	p.press(kb.Enter + " > 220" + kb.Enter)
	p.see("30 found", "Key total Value")
	p.until("!document.activeElement.blur()")
	p.press("j" + kb.Enter)
	p.see(`"id": 73314510714175244, "total": 241.90`, "region = eu")
	p.audit("records")
	p.picture("records", 800)

	p.until(`!!(URL.createObjectURL = (file) => { window.saved = file; return "" }, HTMLAnchorElement.prototype.click = () => {})`)
	p.click("Export…", "Export")
	p.until(`saved.text().then((text) => text.split("\n").length == 31)`)
	p.seeNo("Export the matching")
}

func (p recordsTab) sendAndFollow() {
	p.allowChanges()
	p.click("This record", "Send again…")
	p.fill("Value", `{"total":`)
	p.see("it is not JSON")
	p.fill("Value", `{"total":999.10}`)
	p.see("will be appended to orders")
	p.audit("records-send")
	p.click("Send")
	p.see("31 found", "999.10")

	p.visit("topics/failed/records", "No records yet")
	p.click("Follow")
	p.see("Following")
	p.produce(&kgo.Record{Topic: "failed", Key: []byte("c-07919"), Value: []byte("second try"), Headers: []kgo.RecordHeader{
		{Key: "__dlq.errors.topic", Value: []byte("orders")}, {Key: "__dlq.errors.group", Value: []byte("workers")},
		{Key: "__dlq.errors.partition", Value: []byte("0")}, {Key: "__dlq.errors.offset", Value: []byte("1")},
	}})
	p.see("1 new", "second try")
	p.press("j" + kb.Enter)
	p.see("Paused", "gregor group redrive workers", "Send back…")
	p.click("Send back…")
	p.see("will be appended to orders")
	p.click("Send")
	p.seeNo("Send a record again")
	p.click("This record", "Same key in other topics")
	p.search("Add a topic", "orders", "3 found in 2 topics")
	p.audit("records-key")

	p.visit("topics/failed/records", "1 found")
	p.click("Send", "A file…")
	p.until(`((input, chosen) => {
		chosen.items.add(new File([saved], "records.jsonl"));
		input.files = chosen.files;
		return input.dispatchEvent(new Event("change"));
	})(document.querySelector("[type=file]"), new DataTransfer())`)
	p.click("Send")
	p.see("31 found")
}

// followWithInterruptions writes records while the tab is hidden, has lost its server, and is paused.
func (p recordsTab) followWithInterruptions(s consoleServer) {
	const hide = `(Object.defineProperty(document, "hidden", { value: %s, configurable: true }), document.dispatchEvent(new Event("visibilitychange")))`
	p.visit("topics/failed/records?follow=1", "Following")
	p.until(`(performance.clearResourceTimings(), `+hide+`)`, true)
	p.until(`performance.getEntriesByType("resource").some((r) => r.name.endsWith("records/follow"))`) // it has ended
	p.produce(&kgo.Record{Topic: "failed", Value: []byte("while hidden")})
	p.until(hide, false)
	p.see("1 new", "while hidden")

	s.Kill()
	p.see("Reconnecting")
	s.Launch()
	p.produce(&kgo.Record{Topic: "failed", Value: []byte("after the restart")})
	p.see("Following", "2 new", "after the restart")

	// The page holds 200 records while it is paused. These arrive slowly enough for the server to send them all.
	p.press("j" + kb.Enter)
	p.see("Paused")
	for range 22 {
		for range 10 {
			p.produce(&kgo.Record{Topic: "failed", Value: []byte("while paused")})
		}
		time.Sleep(250 * time.Millisecond)
	}
	p.see("222 new, 20 skipped")
}

func (p recordsTab) showAwkwardRecords() {
	const markup = "<img src=x onerror=alert(1)>"
	cases := []struct {
		record kgo.Record
		shown  string
	}{
		{kgo.Record{Key: []byte(markup), Value: []byte("a\x1b\u202eb 注文 שלום")}, "a‹U+001B›‹U+202E›b"},
		{kgo.Record{Key: []byte{}, Value: []byte(`{"a":[-9223372036854775808,18446744073709551615,1.0e400,"\":{"]}`)}, `18446744073709551615, 1.0e400, "\":{" ]`},
		{kgo.Record{Value: []byte(`"` + strings.Repeat("x", 10_000_000) + `"`)}, "Only the first 1 MiB"},
		{kgo.Record{Headers: slices.Repeat([]kgo.RecordHeader{{Key: markup}}, 1000), Timestamp: time.Now().AddDate(0, 0, -1)}, "994 more"},
		{kgo.Record{Key: []byte("\xff\xfe"), Value: []byte("\xa1\x64size\x18\x2a")}, "a1 64 73 69 7a 65 18 2a"},
	}
	for i := range cases {
		cases[i].record.Topic = "awkward"
		p.produce(&cases[i].record)
	}
	p.visit("topics/awkward/records", "5 found", markup, "hex fffe", "tombstone")
	p.audit("records-awkward")
	for offset, c := range cases {
		p.visit(fmt.Sprint("topics/awkward/records?record=0-", offset), fmt.Sprint("offset ", offset), c.shown)
	}
	p.choose("Value format", "CBOR")
	p.see(`"size": 42`)
	p.until(`location.hash.includes("valueFormat=cbor")`)
	p.visit("topics/awkward/records?record=0-4&valueFormat=hex", "a1 64 73 69")
	p.visit("topics/awkward/records?partition=0&offset=3", "2 found", "Partition 0, offset 3")
	p.press(kb.Escape)
	p.seeNo("Partition 0, offset 3")
	p.visit("topics/awkward/records?partition=0&offset=99", "has no record at offset 99")
}
