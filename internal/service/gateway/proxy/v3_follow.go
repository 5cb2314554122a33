// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/bounded"
	"gregor/internal/service"
	"gregor/internal/service/sizing"
)

const keepAliveInterval = 15 * time.Second

// followTopic sends the committed records of a topic as server-sent events. Confluent's proxy has no such route.
func followTopic(c *call) (any, error) {
	f, err := c.readFormat()
	if err != nil {
		return nil, err
	}
	positions, err := c.followFrom()
	if err != nil || c.r.Method == http.MethodHead {
		return nil, err
	}
	select {
	case c.streams <- struct{}{}:
		defer func() { <-c.streams }()
	default:
		return nil, errorf(http.StatusTooManyRequests, "%d clients follow topics already.", cap(c.streams))
	}
	if err := admitReader(); err != nil {
		return nil, err
	}
	options, err := c.env.ClientOptions(c.identity)
	if err != nil {
		return nil, err
	}
	cl, err := bounded.NewClient(append(options, kgo.ConsumePartitions(byTopic(positions, kgo.NewOffset().At)),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), // A position past the end is from an earlier topic of this name.
		kgo.FetchMaxBytes(int32(sizing.Shrunk(1<<20))), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	c.sendEvents(cl, f, positions)
	return written{}, nil
}

// followFrom returns where to begin. The id of an event has the next offset of each partition, so that a
// browser continues where its connection broke.
func (c *call) followFrom() (offsets, error) {
	from, ok := map[string]int64{"": latest, "latest": latest, "earliest": earliest}[c.r.URL.Query().Get("from")]
	if !ok {
		return nil, errorf(http.StatusBadRequest, "The parameter from must be latest or earliest.")
	}
	described, err := c.partitions()
	if err != nil {
		return nil, err
	}
	var partitions []partition
	for _, p := range described {
		partitions = append(partitions, partition{c.path("topic"), p.Partition})
	}
	positions, err := listOffsets(c.ctx, c.kafka, partitions, from, true)
	if err != nil {
		return nil, err
	}

	resumed := strings.Fields(c.r.Header.Get("Last-Event-ID"))
	for i := len(resumed); len(resumed) > 0 && i < len(partitions); i++ {
		positions[partitions[i]] = 0 // The partition is newer than the last event, and so are all its records.
	}
	for i, text := range resumed {
		offset, err := strconv.ParseUint(text, 10, 63)
		if err != nil || i >= len(partitions) {
			return nil, errorf(http.StatusBadRequest, "Last-Event-ID is not from this topic.")
		}
		positions[partitions[i]] = int64(offset)
	}
	return positions, nil
}

func (c *call) sendEvents(cl *kgo.Client, f format, positions offsets) {
	ctx, done := c.lasting()
	defer done()
	c.w.Header().Set("Content-Type", "text/event-stream")
	c.w.Header().Set("Cache-Control", "no-store")
	reader, checked := bounded.NewReader(cl), time.Now()
	for ctx.Err() == nil {
		if time.Since(checked) >= partitionCheckInterval {
			c.followAddedPartitions(ctx, cl, positions)
			checked = time.Now()
		}

		fmt.Fprint(c.w, "id:")
		for i := range len(positions) {
			fmt.Fprintf(c.w, " %d", positions[partition{c.path("topic"), int32(i)}])
		}
		fmt.Fprint(c.w, "\n\n")
		if http.NewResponseController(c.w).Flush() != nil {
			return
		}
		waiting, cancel := context.WithTimeout(ctx, keepAliveInterval)
		fetches := reader.Poll(waiting, maxBatch)
		cancel()
		for r := range fetches.RecordsAll() {
			if !c.sendRecord(ctx, f, r) {
				return
			}
			positions[partition{r.Topic, r.Partition}] = r.Offset + 1
		}
		if err := fetchError(waiting, fetches); err != nil {
			c.sendEvent("event: failure\n", apiErrorOf(err))
			return
		}
	}
	if cause := context.Cause(ctx); errors.Is(cause, service.ErrLoginEnded) {
		c.sendEvent("event: failure\n", apiErrorOf(errorf(codeUnauthenticated, "The stream stops because %v.", cause)))
	}
}

// partitionCheckInterval is the least time between two looks of a stream for added partitions.
const partitionCheckInterval = 2 * time.Second

// followAddedPartitions reads new partitions from their start. After an error the next call finds them.
func (c *call) followAddedPartitions(ctx context.Context, cl *kgo.Client, positions offsets) {
	ctx, cancel := context.WithTimeout(ctx, partitionCheckInterval)
	defer cancel()
	topics, err := c.topics(ctx, c.path("topic"))
	if err != nil {
		return
	}

	for i := len(positions); i < len(topics[0].Partitions); i++ {
		added := partition{c.path("topic"), int32(i)}
		positions[added] = 0
		cl.AddConsumePartitions(byTopic(offsets{added: 0}, kgo.NewOffset().At))
	}
}

// sendRecord reports whether the stream may pass the record. After an outage of the registry it must end
// instead, so that the client asks for the record again.
func (c *call) sendRecord(ctx context.Context, f format, r *kgo.Record) (passed bool) {
	decoded, err := c.decodeTimed(ctx, f, r)
	if err != nil {
		c.sendEvent("event: failure\n", apiErrorOf(err))
		return codeOf(err) != codeRetriable
	}
	c.sendEvent("", decoded)
	return true
}

func (c *call) sendEvent(fields string, data any) {
	// Embedded JSON was checked, and loses its line breaks here.
	line, _ := json.Marshal(data)
	fmt.Fprintf(c.w, "%sdata: %s\n\n", fields, line)
}
