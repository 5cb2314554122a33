// SPDX-License-Identifier: Apache-2.0

package configs

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"gregor/internal/client/observe"
	"gregor/internal/service/console/area/topics"
	"gregor/internal/service/console/route"
)

const retentionWarning = "Records that the new value does not keep are deleted. "

// describeRetention completes the plan for a setting that decides which records are kept. Where the loss cannot be
// estimated, the general warning stays.
func describeRetention(c *route.Call, p *route.Plan, in ConfigChange, old string) {
	p.Warning = retentionWarning + "This cannot be undone."
	if in.Kind != "topic" {
		return
	}
	s, t, err := c.Topic(in.Name)
	if err != nil {
		// Changing settings does not need Describe.
		return
	}
	p.Warning = retentionWarning + topics.LossWarning(c, s, t)
	limit, isNumber := parseRetention(in.Value)
	oldLimit, wasNumber := parseRetention(old)
	if in.Unset || !isNumber || !wasNumber {
		return
	}
	policy, err := currentConfig(c, in.ConfigOwner, "cleanup.policy")
	if err != nil {
		return
	}
	if !strings.Contains(policy.Value, "delete") {
		p.Warning = "This has no effect while cleanup.policy does not contain delete."
		return
	}
	if limit >= oldLimit {
		p.Warning = ""
		return
	}
	var lost topics.Loss
	if in.Setting == "retention.ms" {
		lost = lossByTime(c, t, limit)
	} else {
		lost = lossBySize(t, limit)
	}
	if lost == (topics.Loss{}) {
		p.Summary += " That deletes no records now."
	} else {
		p.Summary += " That deletes " + lost.Describe("up to about") + ". Only whole segments are deleted."
	}
}

// parseRetention returns the largest number for a value that sets no limit.
func parseRetention(value string) (limit int64, ok bool) {
	limit, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if limit < 0 {
		limit = math.MaxInt64
	}
	return limit, err == nil
}

// lossByTime counts the records that are older than a number of milliseconds.
func lossByTime(c *route.Call, t *observe.Topic, millis int64) (lost topics.Loss) {
	ctx, cancel := context.WithTimeout(c.Ctx, observe.DetailsTimeout)
	defer cancel()
	// The error is ignored because partitions without an answer count as unknown.
	kept, _ := c.Admin().ListOffsetsAfterMilli(ctx, max(time.Now().UnixMilli()-millis, 0), t.Name)
	for i, p := range t.Partitions {
		first := int64(observe.Unknown)
		if listed, ok := kept.Lookup(t.Name, int32(i)); ok && listed.Err == nil {
			first = listed.Offset
		}
		lost.Add(&p, first)
	}
	return lost
}

// lossBySize estimates the records beyond a number of bytes in each partition, as if all had the same size.
func lossBySize(t *observe.Topic, bytes int64) (lost topics.Loss) {
	for _, p := range t.Partitions {
		first := int64(observe.Unknown)
		if p.Size >= 0 {
			keptShare := min(float64(bytes)/float64(max(p.Size, 1)), 1)
			first = p.End - int64(float64(p.End-p.Start)*keptShare)
		}
		lost.Add(&p, first)
	}
	return lost
}
