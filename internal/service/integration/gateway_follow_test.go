// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"gregor/broker/brokertest"
)

func TestReaderOfEventsGetsTheRecordsOfAddedPartitions(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, options()...)
	b.Topic("t", 1)
	c := startProxy(t, b)
	const records = cluster + "/topics/t/records"
	write := func(partition int) {
		c.want("POST "+records, fmt.Sprintf(`{"partition_id":%d,"value":{"type":"STRING","data":"in %[1]d"}}`, partition), 200)
	}

	// The records in partition 0 keep the stream busy, so that it does not wait for its next keep-alive.
	wantAddedPartition := func(what string, events io.ReadCloser) {
		defer events.Close()
		lines := bufio.NewScanner(events)
		for lines.Scan() && !strings.Contains(lines.Text(), `"in 1"`) {
			if strings.HasPrefix(lines.Text(), "id:") {
				time.Sleep(100 * time.Millisecond)
				write(0)
			}
		}
		if !strings.Contains(lines.Text(), `"in 1"`) {
			t.Errorf("%s ends with %v, want the record in partition 1", what, lines.Err())
		}
	}

	open := c.open("GET "+records, nil)
	defer open.Body.Close()
	c.want("PATCH "+cluster+"/topics/t", `{"partitions_count":2}`, 200)
	write(1)
	wantAddedPartition("the stream that was open", open.Body)
	continued := c.with("Last-Event-ID: 0").open("GET "+records, nil)
	defer continued.Body.Close()
	wantAddedPartition("the stream that continues", continued.Body)
}

// Such an id is from before the topic was deleted and created again, so the client has seen none of the present records.
func TestAStreamWithAnIDPastTheEndBeginsAtTheStart(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, options()...)
	b.Topic("t", 1)
	c := startProxy(t, b)
	const records = cluster + "/topics/t/records"
	c.want("POST "+records, `{"value":{"type":"STRING","data":"first"}}`, 200)

	continued := c.with("Last-Event-ID: 100").open("GET "+records, nil)
	defer continued.Body.Close()
	lines := bufio.NewScanner(continued.Body)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "data:") {
		if strings.HasPrefix(lines.Text(), "id:") {
			c.want("POST "+records, `{"value":{"type":"STRING","data":"later"}}`, 200)
		}
	}
	if !strings.Contains(lines.Text(), `"first"`) {
		t.Errorf("the first event is %q, %v; want the first record", lines.Text(), lines.Err())
	}
}
