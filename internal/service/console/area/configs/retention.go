// SPDX-License-Identifier: Apache-2.0

package configs

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"gregor/internal/client/observe"
	"gregor/internal/client/retention"
	"gregor/internal/config"
	"gregor/internal/service/console/area/topics"
	"gregor/internal/service/console/route"
)

// describeRetention completes the plan for a change by which records are deleted sooner. Where the loss cannot be estimated, the
// warning alone stays.
func describeRetention(c *route.Call, p *route.Plan, in ConfigChange) {
	change := retention.Change{in.Setting: &in.Value}
	if in.Unset {
		change[in.Setting] = nil
	}
	warning := retention.Warning(c.Ctx, c.Client().Request, in.resourceType(), in.Name, change)
	setsLimit := in.Kind == "topic" && config.IsRetentionLimit(in.Setting) && !in.Unset
	if warning == "" {
		if setsLimit && ignoresLimits(c, in.ConfigOwner) {
			p.Warning = "This has no effect while cleanup.policy does not contain delete."
		}
		return
	}

	p.Warning = warning + " This cannot be undone."
	if in.Kind != "topic" {
		return
	}
	s, t, err := c.Topic(in.Name)
	if err != nil {
		// Changing settings does not need Describe.
		return
	}
	p.Warning = warning + " " + topics.LossWarning(c, s, t)
	limit, isNumber := parseRetention(in.Value)
	if !setsLimit || !isNumber {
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

func ignoresLimits(c *route.Call, topic ConfigOwner) bool {
	policy, err := currentConfig(c, topic, retention.Policy)
	return err == nil && !strings.Contains(policy.Value, "delete")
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
