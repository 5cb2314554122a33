// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func startQueue(t *testing.T, partitions int32, jobs int) *brokertest.Broker {
	t.Helper()
	b := brokertest.Start(t, brokertest.Override("group.share.min.heartbeat.interval.ms=100"),
		brokertest.Override("group.share.heartbeat.interval.ms=100"), brokertest.Override("group.share.assignment.interval.ms=0"),
		brokertest.Override("offsets.topic.num.partitions=1"), brokertest.Override("share.coordinator.state.topic.num.partitions=1"))
	b.Topic("jobs", partitions)

	var input strings.Builder
	for i := range jobs {
		fmt.Fprintf(&input, "%d:%[1]d\n", i)
	}
	assert.NoError(t, execute(t, b, Produce, "jobs -K :", input.String(), io.Discard))
	return b
}

// firstDeliveries adds the jobs of an output in JSON to seen, and fails for one that the group has acquired before.
func firstDeliveries(t *testing.T, output *bytes.Buffer, seen map[string]bool) {
	t.Helper()
	for line := range bytes.Lines(output.Bytes()) {
		var job struct {
			Value      string `json:"value"`
			Deliveries int    `json:"delivery_count"`
		}
		assert.NoError(t, json.Unmarshal(line, &job))
		if job.Deliveries != 1 || seen[job.Value] {
			t.Fatalf("job %s has the delivery count %d (printed before: %t), want its first delivery", job.Value, job.Deliveries, seen[job.Value])
		}
		seen[job.Value] = true
	}
}

func TestALimitedShareConsumerTakesOnlyWhatItPrints(t *testing.T) {
	t.Parallel()
	random := seeds.Random(t)
	limits := []int{1 + random.IntN(5), shareStep + 1 + random.IntN(shareStep), shareBatch + 1 + random.IntN(shareBatch)}
	rest := 1 + random.IntN(500)
	b := startQueue(t, 1+random.Int32N(3), limits[0]+limits[1]+limits[2]+rest)

	seen := map[string]bool{}
	for _, limit := range append(limits, rest) {
		var output bytes.Buffer
		before := len(seen)
		assert.NoError(t, execute(t, b, Consume, fmt.Sprint("jobs --share -g workers --json -n ", limit), "", &output))
		firstDeliveries(t, &output, seen)
		assert.Equal(t, "the jobs that were printed", len(seen)-before, limit)
	}
}

// stallingOutput is slow at its first write, and fails from the third on.
type stallingOutput struct {
	bytes.Buffer
	writes int
}

func (o *stallingOutput) Write(p []byte) (int, error) {
	o.writes++
	switch {
	case o.writes == 1:
		time.Sleep(shareRenewal + time.Millisecond)
	case o.writes >= 3:
		return 0, io.ErrClosedPipe
	}
	return o.Buffer.Write(p)
}

func TestAShareConsumerAcceptsWhatASlowOutputHasTaken(t *testing.T) {
	t.Parallel()
	const jobs = 5 * shareStep
	b := startQueue(t, 1, jobs)
	var slow stallingOutput
	if err := execute(t, b, Consume, fmt.Sprint("jobs --share -g workers -n ", jobs), "", &slow); err == nil {
		t.Fatal("the failed write was not reported")
	}

	var output bytes.Buffer
	assert.NoError(t, execute(t, b, Consume, "jobs --share -g workers", "", &output))
	again := strings.Fields(output.String())
	if len(again) >= jobs {
		t.Errorf("all %d jobs came again, want the first write to be accepted", len(again))
	}
	printed := map[string]bool{}
	for _, job := range append(again, strings.Fields(slow.String())...) {
		printed[job] = true
	}
	assert.Equal(t, "the jobs that either consumer has written", len(printed), jobs)
}

func TestSharedRecordsAreWrittenUntilTheDeadline(t *testing.T) {
	t.Parallel()
	records := make([]*kgo.Record, 2*shareStep+1)
	for i := range records {
		records[i] = &kgo.Record{}
	}
	for wait, want := range map[time.Duration]int{-time.Hour: shareStep, time.Hour: len(records)} {
		var output bytes.Buffer
		c := consumer{printer: &printer{out: bufio.NewWriter(&output), format: recordFormat{{text: "."}}}}
		printed, err := c.printShared(records, time.Now().Add(wait))
		assert.NoError(t, err)
		assert.Equal(t, fmt.Sprint("the records counted and written within ", wait), []int{printed, output.Len()}, []int{want, want})
	}
}
