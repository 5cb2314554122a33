// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/service/console/source"
)

const retentionWarning = "Records that the new value does not keep are deleted. "

// describeRetention completes the plan for a setting that decides which records are kept.
func (c *call) describeRetention(p *plan, in configChange, old string) {
	p.Warning = retentionWarning + "This cannot be undone."
	s, t, err := c.topic(in.Name)
	if in.Kind != "topic" || err != nil { // changing settings does not need Describe
		return
	}
	p.Warning = retentionWarning + c.lossWarning(s, t)
	limit, badLimit := parseRetention(in.Value)
	oldLimit, badOld := parseRetention(old)
	policy, err := c.currentConfig(in.configOwner, "cleanup.policy")
	switch {
	case in.Unset || cmp.Or(badLimit, badOld, err) != nil:
	case !strings.Contains(policy.Value, "delete"):
		p.Warning = "This has no effect while cleanup.policy does not contain delete."
	case limit >= oldLimit:
		p.Warning = ""
	default:
		if lost := c.retentionLoss(t, in.Setting == "retention.ms", limit); lost == (loss{}) {
			p.Summary += " That deletes no records now."
		} else {
			p.Summary += " That deletes " + lost.describe("up to about") + ". Only whole segments are deleted."
		}
	}
}

// parseRetention returns the largest number for a value that sets no limit.
func parseRetention(value string) (int64, error) {
	limit, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if limit < 0 {
		limit = math.MaxInt64
	}
	return limit, err
}

// retentionLoss estimates what lies beyond a limit of milliseconds, or of bytes in each partition.
func (c *call) retentionLoss(t *source.Topic, byTime bool, limit int64) (lost loss) {
	var kept kadm.ListedOffsets
	if byTime {
		ctx, cancel := context.WithTimeout(c.ctx, detailsTimeout)
		defer cancel()
		kept, _ = c.admin().ListOffsetsAfterMilli(ctx, max(time.Now().UnixMilli()-limit, 0), t.Name) // some leaders may have answered
	}
	for i, p := range t.Partitions {
		first := int64(source.Unknown)
		if listed, ok := kept.Lookup(t.Name, int32(i)); ok && listed.Err == nil {
			first = listed.Offset
		} else if !byTime && p.Size >= 0 {
			first = p.End - int64(float64(p.End-p.Start)*min(float64(limit)/float64(max(p.Size, 1)), 1))
		}
		lost.add(&p, first)
	}
	return lost
}
