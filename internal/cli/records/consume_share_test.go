// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bufio"
	"bytes"
	"context"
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
	if err := execute(t, b, Consume, "jobs --share -g workers", "", &slow); err == nil {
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

// outputFunc is an output that calls a function for each write.
type outputFunc func(p []byte) error

func (f outputFunc) Write(p []byte) (int, error) {
	if err := f(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// After a few such deliveries, a group gives up on jobs that nobody has seen.
func TestAClosedOutputCostsFewJobsADelivery(t *testing.T) {
	t.Parallel()
	b := startQueue(t, 1, shareBatch)
	closed := outputFunc(func([]byte) error { return io.ErrClosedPipe })
	if err := execute(t, b, Consume, "jobs --share -g workers -n 100000", "", closed); err == nil {
		t.Fatal("the failed write was not reported")
	}

	var output bytes.Buffer
	assert.NoError(t, execute(t, b, Consume, fmt.Sprint("jobs --share -g workers --json -n ", shareBatch), "", &output))
	if again := shareBatch - strings.Count(output.String(), `"delivery_count":1`); again == 0 || again > shareStep {
		t.Errorf("%d jobs were delivered again, want 1 to %d", again, shareStep)
	}
}

func TestASignalEndsAShareConsumerWithASlowOutput(t *testing.T) {
	t.Parallel()
	const jobs = 5 * shareStep
	b := startQueue(t, 1, jobs)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var output bytes.Buffer
	slow := outputFunc(func(p []byte) error {
		if ctx.Err() == nil {
			cancel()
			time.Sleep(shareRenewal + time.Millisecond)
		}
		output.Write(p)
		return nil
	})
	assert.NoError(t, executeUntil(ctx, b, Consume, "jobs --share -g workers", "", slow))
	if written := len(strings.Fields(output.String())); written > shareStep {
		t.Errorf("%d jobs were written, want only the write that the signal has interrupted", written)
	}

	assert.NoError(t, execute(t, b, Consume, "jobs --share -g workers", "", &output))
	assert.Equal(t, "the jobs that both consumers have written", len(strings.Fields(output.String())), jobs)
}

func TestAPortionGrowsOnlyWithAFastOutput(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		former  int64
		written int
		took    time.Duration
		want    int64
	}{
		{shareStep, shareStep, 0, 2 * shareStep},
		{shareBatch, shareBatch, 0, shareBatch},
		{shareStep, 1, 0, shareStep},
		{shareBatch, 0, 0, shareBatch},
		{shareBatch, shareBatch, 2 * shareRenewal, shareStep},
	} {
		assert.Equal(t, fmt.Sprintf("the portion after %+v", c), nextPortion(c.former, c.written, c.took), c.want)
	}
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
