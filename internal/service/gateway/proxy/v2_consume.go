// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/service/httpd"
)

// The time that a request for records waits is kept between these.
const minPollMillis, maxPollMillis = 10, 25_000

var errSubscribed = errorf(codeSubscribed, "A consumer instance has either topics, a pattern or assigned partitions. Delete its subscription first.")

func subscribe(c *call, i *instance) (any, error) {
	var req struct {
		Topics  []string
		Pattern string `json:"topic_pattern"`
	}
	switch err := c.read(&req); {
	case err != nil:
		return nil, err
	case (len(req.Topics) == 0 && req.Pattern == "") || slices.Contains(req.Topics, ""):
		return nil, errorf(http.StatusUnprocessableEntity, "Expected topics or topic_pattern.")
	case len(req.Topics) > 0 && req.Pattern != "", i.client != nil && (!i.subscribed() || (i.pattern == "") != (req.Pattern == "")):
		return nil, errSubscribed
	case slices.Equal(req.Topics, i.topics) && req.Pattern == i.pattern:
		return nil, nil
	}
	return nil, i.subscribe(req.Topics, req.Pattern)
}

func getSubscription(_ *call, i *instance) (any, error) {
	topics := i.topics
	if i.pattern != "" {
		topics = slices.Sorted(slices.Values(i.client.GetConsumeTopics()))
	}
	return object{"topics": append([]string{}, topics...)}, nil
}

func unsubscribe(_ *call, i *instance) (any, error) {
	i.reset()
	return nil, nil
}

// sentPartition tells a missing partition from partition 0.
type sentPartition struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition"`
}

// readPartitions reads {"partitions":[...]}, all of which must exist.
func (c *call) readPartitions() ([]partition, error) {
	var req struct{ Partitions []sentPartition }
	if err := c.read(&req); err != nil {
		return nil, err
	}
	if req.Partitions == nil {
		return nil, errorf(http.StatusUnprocessableEntity, "Expected partitions.")
	}
	var partitions []partition
	for _, sent := range req.Partitions {
		if sent.Partition == nil {
			return nil, errorf(http.StatusUnprocessableEntity, "Each element of partitions needs topic and partition.")
		}
		partitions = append(partitions, partition{sent.Topic, *sent.Partition})
	}
	slices.SortFunc(partitions, comparePartitions)
	partitions = slices.Compact(partitions)
	for _, p := range partitions {
		if err := c.checkPartition(c.ctx, p); err != nil {
			return nil, err
		}
	}
	return partitions, nil
}

func (c *call) committedOffsets() (kadm.OffsetResponses, error) {
	c.awaitCoordinator()
	committed, err := c.admin.FetchOffsets(c.ctx, c.path("group"))
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return committed, committed.Error()
}

func assign(c *call, i *instance) (any, error) {
	if i.subscribed() {
		return nil, errSubscribed
	}
	partitions, err := c.readPartitions()
	if err != nil {
		return nil, err
	}
	committed, err := c.committedOffsets()
	if err != nil {
		return nil, err
	}
	starts, current := offsets{}, i.currentPositions()
	for _, p := range partitions {
		starts[p] = -1
		if position, kept := current[p]; kept {
			starts[p] = position
		} else if o, ok := committed.Lookup(p.Topic, p.Partition); ok {
			starts[p] = o.At
		}
	}
	if err := i.resolve(c.ctx, c.kafka, starts); err != nil {
		return nil, err
	}
	i.reset()
	return nil, i.assign(starts)
}

func getAssignments(_ *call, i *instance) (any, error) {
	return object{"partitions": append([]partition{}, slices.SortedFunc(maps.Keys(i.currentPositions()), comparePartitions)...)}, nil
}

type partitionOffset struct {
	sentPartition
	Offset   *int64  `json:"offset"`
	Metadata *string `json:"metadata"`
}

// sentOffset is an element of the member offsets.
type sentOffset struct {
	partitionOffset
	consumedData
}

// parseOffsets returns nil if the body has no member offsets.
func parseOffsets(sent []sentOffset) (offsets, map[partition]*string, error) {
	if sent == nil {
		return nil, nil, nil
	}
	all, metadata := offsets{}, map[partition]*string{}
	for _, o := range sent {
		if o.Topic == "" || o.Partition == nil || o.Offset == nil || *o.Offset < 0 || *o.Offset+1 < 0 {
			return nil, nil, errorf(http.StatusUnprocessableEntity, "Each element of offsets needs topic, partition and an offset of 0 or more.")
		}
		p := partition{o.Topic, *o.Partition}
		all[p], metadata[p] = *o.Offset, o.Metadata
	}
	return all, metadata, nil
}

// commitOffsets takes the offsets of the last processed records, and commits those after them.
func commitOffsets(c *call, i *instance) (any, error) {
	var req struct {
		Offsets []sentOffset `body:"essential"`
	}
	if err := c.read(&req); err != nil {
		return nil, err
	}
	next, metadata, err := parseOffsets(req.Offsets)
	if err != nil {
		return nil, err
	}
	for p := range next {
		next[p]++
	}
	if next == nil {
		next = i.currentPositions()
	}
	return []object{}, i.commit(cmp.Or(i.client, c.kafka), next, metadata)
}

func getCommitted(c *call, _ *instance) (any, error) {
	partitions, err := c.readPartitions()
	if err != nil {
		return nil, err
	}
	committed, err := c.committedOffsets()
	list := []partitionOffset{}
	for _, p := range partitions {
		if o, ok := committed.Lookup(p.Topic, p.Partition); ok && o.At >= 0 {
			list = append(list, partitionOffset{sentPartition{p.Topic, &p.Partition}, &o.At, &o.Metadata})
		}
	}
	return object{"offsets": list}, err
}

func readRecords(c *call, i *instance) (any, error) {
	millis, err := c.query("timeout", i.pollMillis)
	if err != nil {
		return nil, err
	}
	maxBytes, err := c.query("max_bytes", c.pollBytes)
	if err != nil {
		return nil, err
	}
	if err := i.checkPoll(c.r); err != nil {
		return nil, err
	}
	i.commitAutomatically()
	lasting, done := c.lasting()
	defer done()
	i.keepOffsets(lasting)
	waiting, cancel := context.WithTimeout(lasting, time.Duration(min(max(millis, minPollMillis), maxPollMillis))*time.Millisecond)
	defer cancel()
	records, err := i.peek(waiting, min(maxBytes, c.pollBytes))
	// Partitions may have been assigned meanwhile. Without their first positions, a successor could start behind this response.
	i.commitAutomatically()
	if refusal := c.checkReadable(records); refusal != nil {
		return nil, refusal
	}
	list := make([]consumed, 0, len(records))
	for _, r := range records {
		var decoded consumed
		if decoded, err = c.decodeRecord(c.r.Context(), i.format, r); err != nil {
			// The records before this one are delivered, and the next request reports the error.
			break
		}
		list = append(list, decoded)
	}
	if len(list) == 0 && err != nil {
		return nil, err
	}
	gone := c.r.Context().Err() != nil
	c.w.Header().Set("Content-Type", i.format.mediaType())
	c.w.Header().Set("Cache-Control", "no-store")
	httpd.WriteJSON(c.w, http.StatusOK, list)
	err = http.NewResponseController(c.w).Flush()
	// Records count as delivered only if the client can have received them.
	if !gone && (err == nil || errors.Is(err, http.ErrNotSupported)) {
		i.advance(records[:len(list)])
	}
	return written{}, nil
}

func (i *instance) checkPoll(r *http.Request) error {
	accept := strings.ReplaceAll(r.Header.Get("Accept"), "application/vnd.kafka.v2+json", "")
	switch {
	case r.Method == http.MethodHead:
		return errorf(http.StatusMethodNotAllowed, "HEAD would lose records.")
	case strings.Contains(accept, "application/vnd.kafka.") && !strings.Contains(accept, i.format.mediaType()):
		return errorf(codeWrongFormat, "This consumer instance needs Accept: %s.", i.format.mediaType())
	case i.client == nil:
		return errorf(codeIllegalState, "The consumer instance has no subscription and no assigned partitions.")
	}
	return nil
}
