//go:build interop

// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/interop/fixture"
)

// keepWriting sends a small order to partition 0 of a topic twenty times a second until the test ends.
func keepWriting(t *testing.T, cl *kgo.Client, topic string) {
	go func() {
		for ; t.Context().Err() == nil; time.Sleep(50 * time.Millisecond) {
			cl.TryProduce(t.Context(), &kgo.Record{Topic: topic, Key: []byte("other"), Value: []byte(`{"total":1}`)}, nil)
		}
	}()
}

// TestConsoleSearchesOnABusyTopic searches, exports and sends while a producer writes and an administrator adds partitions.
func TestConsoleSearchesOnABusyTopic(t *testing.T) {
	t.Parallel()
	s := startConsoleServer(t)
	cl := fixture.Connect(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	admin := kadm.NewClient(cl)
	p := recordsTab{openConsole(t, s.url), cl}
	_, err := admin.CreateTopics(t.Context(), 1, 1, nil, "balances", "copy")
	p.check(err)
	for _, value := range []string{`{"total":510}`, `{"total":520}`, `{"total":NaN}`, `{"total":530}`} {
		p.produce(&kgo.Record{Topic: "balances", Key: []byte("ann"), Value: []byte(value)})
	}
	keepWriting(t, cl, "balances")

	p.visit("topics/balances/records", "found")
	p.search("Filter", "total>499.9", "a field is written value.total")
	p.search("Filter", "value.total>499.9 ", "3 found, search ended with gaps", "could not read 1 record")
	p.exportWhatIsTyped()
	p.rememberHex()

	p.visit("topics/balances/records?follow=1&filter=added", "Following")
	_, err = admin.CreatePartitions(t.Context(), 1, "balances")
	p.check(err)
	later := fixture.Connect(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	p.check(later.ProduceSync(t.Context(), &kgo.Record{Topic: "balances", Partition: 1, Value: []byte("in the added one")}).FirstErr())
	p.see("1 new", "in the added one")

	p.findWhileTheListIsOutdated()
	p.sendWithoutAResponse()
	p.sendWhatTheBrokerRefuses(admin)
	s.Stop()
	s.Launch()
	p.see("View only")
}

func (p recordsTab) exportWhatIsTyped() {
	p.until(`!!(URL.createObjectURL = (file) => { window.saved = file; return "" }, HTMLAnchorElement.prototype.click = () => {})`)
	p.fill("Filter", "ann 0}")
	p.click("Export…")
	p.see("Filter ann 0}")
	p.click("Export")
	p.until(`saved.text().then((text) => text.match(/total\\":\w+/g).map((m) => m.slice(8)).join() == "510,520,530" || text)`)
}

func (p recordsTab) rememberHex() {
	p.visit("topics/balances/records?record=0-0")
	p.choose("Value format", "Hex")
	p.see("Values are read as Hex.")
	p.search("Filter", "value.total > 515", "2 found", "Values are read as Hex.")
	p.audit("records-format")
	p.visit("topics/balances/records?filter=510", "1 found", `{"total":510}`)
	p.seeNo("are read as")
	p.visit("topics/balances/records", "Values are read as Hex.")
	p.click("Detect the format")
	p.seeNo("are read as")
}

// intercept lets an expression of url and response, which is a promise, replace the responses to the page's requests.
func (p *consolePage) intercept(expression string) {
	p.until(fmt.Sprintf(`!!(window.realFetch ??= fetch.bind(window),
		window.fetch = (url, options) => ((response) => %s)(realFetch(url, options)))`, expression))
}

func (p recordsTab) findWhileTheListIsOutdated() {
	p.visit("topics", "copy")
	p.press("/")
	p.fill("Name", "bal")
	p.see("balances Topic")
	p.until(`!!(window.held = Promise.withResolvers())`)
	p.intercept(`url.endsWith("find") ? held.promise.then(() => response) : response`)
	p.fill("Name", "copy")
	p.press(kb.Enter)
	p.until(`(held.resolve(), location.hash == "#/topics/copy" || location.hash)`)
}

func (p recordsTab) sendWithoutAResponse() {
	p.allowChanges()
	p.intercept(`url.includes("send?apply") ? response.then(() => Promise.reject(new TypeError())) : response`)
	p.click("Send", "A record…")
	p.fill("Value", "sent once")
	p.fill("Headers", "callback: https://shop.example/x?a=b")
	p.see(`headers are "callback"`)
	p.click("Send")
	p.see("the record may have been sent")
	p.click("Cancel")
	p.visit("topics/copy/records?record=0-0", "1 found", "callback = https://shop.example/x?a=b")
}

// The response of a click has begun when the broker refuses, so the page must find the failure in its body.
func (p recordsTab) sendWhatTheBrokerRefuses(admin *kadm.Client) {
	p.intercept(`response`)
	_, err := admin.CreateTopic(p.t.Context(), 1, 1, map[string]*string{"max.message.bytes": new("1")}, "tiny")
	p.check(err)
	p.visit("topics/tiny/records", "No records yet")
	p.click("Send a record…")
	p.fill("Value", "too large")
	p.see("will be appended to tiny")
	p.click("Send")
	p.see("larger than max.message.bytes", "will be appended to tiny")
	p.click("Cancel")
}
