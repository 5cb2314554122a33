// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
)

func TestACopyKeepsTheTypeOfEachRecord(t *testing.T) {
	t.Parallel()
	flags := "-b " + brokertest.Start(t).Addr()
	with := " --registry " + registrytest.Start(t)
	const cents = `"fields":[{"name":"cents","type":"long"}]`
	for _, c := range []struct{ topic, schema, values, hint string }{
		{
			"avro", `[{"type":"record","name":"Deposit",` + cents + `},{"type":"record","name":"Withdrawal",` + cents + `}]`,
			`{"cents":5}` + "\n" + `{"Withdrawal":{"cents":5}}` + "\n", `"value_branches":{"":"Withdrawal"},"value_decoded":{"cents":5}`,
		},
		{
			"proto", `syntax = "proto3"; message Deposit { int32 cents = 1; } message Withdrawal { int32 cents = 1; }`,
			`{"cents":5}` + "\n" + `{"@type":"Withdrawal","cents":5}` + "\n", `"value_message":"Withdrawal"`,
		},
	} {
		for _, subject := range []string{c.topic + "-value", c.topic + "-copy-value"} {
			if _, errs, status := typed(t.Context(), strings.NewReader(c.schema), "schema register "+subject+" -"+with); status != 0 {
				t.Fatal(errs)
			}
		}
		runSteps(t, flags+with, []step{{line: "produce " + c.topic, in: c.values}, {line: "consume " + c.topic, out: c.values}})

		lines, _, _ := typed(t.Context(), nil, "consume "+c.topic+" --jsonl "+flags+with)
		runSteps(t, flags+with, []step{
			{line: "produce " + c.topic + "-copy --jsonl --reencode", in: lines},
			{line: "consume " + c.topic + "-copy", out: c.values},
		})
		if out, errs, _ := typed(t.Context(), nil, "consume "+c.topic+" --json "+flags+with); !strings.Contains(out, c.hint) {
			t.Errorf("--json prints %s%s, want %s in it", out, errs, c.hint)
		}
	}
}

func TestTheFirstExampleOfTheGuideToAvroJSON(t *testing.T) {
	t.Parallel()
	page := strings.ReplaceAll(string(assert.Must(os.ReadFile("../../docs/guide/avro-json.md"))), "\r\n", "\n")
	example := regexp.MustCompile("(?s)<<'END'\n(.*?)END\ngregor (.*?) payment.avsc\necho '(.*?)' \\| gregor (.*?)\ngregor (.*?)\n.*?json\n(.*?)```").
		FindStringSubmatch(page)
	if example == nil {
		t.Fatal("the page's first example has changed its form")
	}

	with := " --registry " + registrytest.Start(t)
	if _, errs, status := typed(t.Context(), strings.NewReader(example[1]), example[2]+" -"+with); status != 0 {
		t.Fatal(errs)
	}
	runSteps(t, "-b "+brokertest.Start(t).Addr()+with, []step{{line: example[4], in: example[3]}, {line: example[5], out: example[6]}})
}

func TestATimeWithoutItsAtSignIsRefused(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("offsets.topic.num.partitions=1"))
	millis := fmt.Sprint(time.Now().Add(-time.Hour).UnixMilli())
	steps := []step{{line: "produce t", in: "a\n"}}
	for _, line := range []string{
		"consume t --from", "consume t --follow --from", "consume t -g g --from", "consume t -g s --share --from", "consume t --until",
		"group seek g -t t --execute --to", "topic trim t --execute --before",
	} {
		steps = append(steps, step{line: line + " " + millis, status: 1, says: "write @" + millis})
	}
	steps = append(steps, step{line: "consume t --from @" + millis, out: "a\n"}, step{line: "consume t --until 9999999999999", out: "a\n"})
	runSteps(t, "-b "+b.Addr(), steps)
}

// closingPipe takes some bytes, and then fails as a pipe does whose reader has ended.
type closingPipe struct {
	room  int
	lines int
}

func (p *closingPipe) Write(b []byte) (int, error) {
	n := min(len(b), p.room)
	p.room -= n
	p.lines += bytes.Count(b[:n], []byte("\n"))
	if n < len(b) {
		return n, syscall.EPIPE
	}
	return n, nil
}

func TestAClosedOutputCommitsOnlyWhatWasWritten(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t,
		brokertest.Override("group.initial.rebalance.delay.ms=0"), brokertest.Override("offsets.topic.num.partitions=1"))
	runSteps(t, "-b "+b.Addr(), []step{{line: "produce t", in: strings.Repeat(strings.Repeat("x", 99)+"\n", 3000)}})
	admin := assert.Must(kadm.NewOptClient(kgo.SeedBrokers(b.Addr())))
	defer admin.Close()

	const tool = "kafka-console-consumer --topic t --from-beginning "
	for i, c := range []struct {
		line   string
		status int
	}{{"consume t -b", 141}, {tool + "--bootstrap-server", 0}, {tool + "--skip-message-on-error --bootstrap-server", 0}} {
		group, out, errs := fmt.Sprint("g", i), &closingPipe{room: 150_000}, &strings.Builder{}
		status := Main(t.Context(), strings.Fields("gregor "+c.line+" "+b.Addr()+" --group "+group), &Env{Out: out, Err: errs})
		assert.Equal(t, c.line+": the status after "+errs.String(), status, c.status)

		committed, _ := assert.Must(admin.FetchOffsets(t.Context(), group)).Lookup("t", 0)
		if committed.At > int64(out.lines) {
			t.Errorf("%s has committed %d records, want at most the %d that it wrote", c.line, committed.At, out.lines)
		}
		described, _ := admin.DescribeGroups(t.Context(), group) // A group without members and offsets may be gone.
		assert.Equal(t, c.line+": the members", len(described[group].Members), 0)
	}
}
