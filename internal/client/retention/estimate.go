// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/bytesize"
	"gregor/internal/config"
	"gregor/internal/diagnose"
)

const (
	byTime       = "retention.ms"
	bySize       = "retention.bytes"
	segmentBytes = "segment.bytes"
	segmentTime  = "segment.ms"
	noLimit      = -1
)

// NoEffect is the warning for a limit on a topic that IgnoresLimit.
const NoEffect = "This has no effect while cleanup.policy does not contain delete."

// NothingNow is part of an Estimate by which the change deletes no records that exist now.
const NothingNow = "That deletes no records now."

// IgnoresLimit tells whether a change sets a limit of time or size on a topic that is only compacted afterwards.
func IgnoresLimit(ctx context.Context, cl *kgo.Client, topic string, change Change) bool {
	setsLimit := func(key string) bool { return change[key] != nil && parseLimit(*change[key]) != noLimit }
	if !setsLimit(byTime) && !setsLimit(bySize) {
		return false
	}
	t, err := ReadTopic(ctx, cl.Request, topic)
	return err == nil && !effective(change.ApplyTo(t.Own), t.defaults(nil)).mayHave("delete")
}

// Estimate returns sentences about what the limits of a topic delete after a change, and when. It returns "" if
// no limit becomes stricter, or if the new limits are not known. It must be called before the change.
func Estimate(ctx context.Context, cl *kgo.Client, topic string, partitions []Extent, change Change) string {
	t, err := ReadTopic(ctx, cl.Request, topic)
	if err != nil {
		return ""
	}
	l, known := t.stricterLimits(change.ApplyTo(t.Own), readDefaults(ctx, cl.Request))
	if !known {
		return ""
	}

	var firstKept []int64
	if l.millis != noLimit {
		firstKept = offsetsAfter(ctx, cl, topic, len(partitions), time.Now().UnixMilli()-l.millis)
	}
	return l.describe(partitions, firstKept)
}

// offsetsAfter returns -1 for a partition whose leader does not answer.
func offsetsAfter(ctx context.Context, cl *kgo.Client, topic string, partitions int, millis int64) []int64 {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	listed, _ := kadm.NewClient(cl).ListOffsetsAfterMilli(ctx, max(millis, 0), topic)
	offsets := slices.Repeat([]int64{-1}, partitions)
	for i := range offsets {
		if o, found := listed.Lookup(topic, int32(i)); found && o.Err == nil {
			offsets[i] = o.Offset
		}
	}
	return offsets
}

// limits are those that a change makes stricter, or brings into effect. The others are noLimit.
type limits struct {
	millis, bytes int64
	segment       int64 // segment.bytes, the larger of the old and the new value
	segmentMillis int64 // segment.ms, likewise
	tiered        bool  // The brokers report only the local part of a partition's size.
	// deletesMore reports that the change also deletes in a way that cannot be estimated, such as by compaction.
	deletesMore bool
}

func parseLimit(value string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if err != nil {
		return noLimit
	}
	return max(n, noLimit)
}

// stricterLimits takes the strictest value if the defaults of the brokers differ.
func (t Topic) stricterLimits(after map[string]string, brokers []Values) (_ limits, known bool) {
	if len(brokers) == 0 {
		brokers = []Values{nil}
	}
	l := limits{millis: noLimit, bytes: noLimit, segment: max(parseLimit(t.Value(segmentBytes)), parseLimit(after[segmentBytes]))}
	l.segmentMillis = max(parseLimit(t.Value(segmentTime)), parseLimit(after[segmentTime]))
	waits := config.GroupRetentionOf(after).Waits()
	for _, ofBroker := range brokers {
		defaults := t.defaults(ofBroker)
		from, to := effective(t.Own, defaults), effective(after, defaults)
		// The time limit of a topic that waits for groups deletes only what they have finished, which offsets by time cannot tell.
		if config.GroupRetentionOf(t.Own).Waits() {
			from[byTime] = config.NoLimit
		}
		if waits {
			to[byTime] = config.NoLimit
		}
		l.tiered = config.IsTiered(from[config.RemoteStorageEnable])
		for key, limit := range map[string]*int64{byTime: &l.millis, bySize: &l.bytes} {
			if !to.mayHave("delete") || (from.mayHave("delete") && !keepsLess(key, from.get(key), to.get(key))) {
				continue
			}
			if to.get(key) == Unknown || to.get(Policy) == Unknown {
				return l, false
			}
			if n := parseLimit(to[key]); n != noLimit && (*limit == noLimit || n < *limit) {
				*limit = n
			}
		}
	}

	l.deletesMore = slices.ContainsFunc(t.Losses(after, brokers), func(loss Loss) bool {
		onlyAddsDelete := loss.Key == Policy && (strings.Contains(loss.From, "compact") || !strings.Contains(loss.To, "compact"))
		if loss.Key == byTime || loss.Key == config.TopicRetentionGroups {
			return waits
		}
		return !config.IsRetentionLimit(loss.Key) && !onlyAddsDelete
	})
	return l, l.millis != noLimit || l.bytes != noLimit
}

// describe takes the offset of the first record within the time limit in each partition, or nil if there is no such limit.
func (l limits) describe(partitions []Extent, firstKept []int64) string {
	var deleted, expired Deletion // The time limit alone deletes the expired records.
	var soon Deletion             // These expired records cannot share a segment with newer ones.
	var beyondLimit, certain int64
	for i, p := range partitions {
		if l.tiered {
			p.Size = -1
		}
		cuts := []int64{p.Start}
		if firstKept != nil {
			cuts = append(cuts, firstKept[i])
			expired.Add(p, firstKept[i])
			soon.Add(p, l.wholeSegmentsBefore(p, firstKept[i]))
		}
		if l.bytes != noLimit {
			cuts = append(cuts, cutBySize(p, l.bytes))
			beyondLimit += max(p.Size-l.bytes, 0)
			certain += max(p.Size-l.bytes-l.segment, 0)
		}

		if slices.Min(cuts) < 0 {
			deleted.Add(p, -1)
		} else {
			deleted.Add(p, slices.Max(cuts))
		}
	}

	var sentences []string
	if l.millis != noLimit {
		sentences = append(sentences, "The topic then keeps records for "+timeText(l.millis)+".")
	}
	switch {
	case deleted != expired && l.bytes > 0 && l.segment != noLimit && beyondLimit > 0:
		if expired != (Deletion{}) {
			sentences = append(sentences, "The time limit alone expires "+expired.String()+".", l.timeRule(expired, soon))
		}
		sentences = append(sentences, "The change lets the brokers delete "+deleted.String()+".", l.segmentRule(beyondLimit, certain))
	case deleted != expired:
		sentences = append(sentences, "That deletes "+deleted.String()+".", "Only whole segments are deleted.")
	case deleted != Deletion{}:
		sentences = append(sentences, "That expires "+expired.String()+".", l.timeRule(expired, soon))
	case !l.deletesMore:
		sentences = append(sentences, NothingNow)
	}
	if l.deletesMore {
		sentences = append(sentences, "What the other changes delete cannot be estimated.")
	}
	return strings.Join(sentences, " ")
}

// wholeSegmentsBefore estimates the offset up to which the brokers can delete, if the records before firstKept have expired. Clients
// cannot see where segments begin, so it assumes that the segment of firstKept is full of expired records.
func (l limits) wholeSegmentsBefore(p Extent, firstKept int64) int64 {
	if firstKept >= p.End {
		return firstKept
	}
	if p.Size <= 0 || l.segment == noLimit || l.segment >= p.Size {
		return p.Start
	}
	return max(firstKept-(p.End-cutBySize(p, l.segment)), p.Start)
}

// timeRule says when the expired records are deleted. soon are those that need not wait for newer records.
func (l limits) timeRule(expired, soon Deletion) string {
	if expired.unknown == 0 && soon.records == expired.records {
		return "The brokers delete them at their next check, unless new records are appended to their segments before it."
	}

	text := "The brokers' next check may delete none of them"
	if soon.records > 0 {
		text = "The brokers' next check deletes about " + diagnose.Number(soon.records) + " of them, and may keep the rest"
	}
	text += ", because a segment is deleted only when its newest record has expired too."
	if l.segment != noLimit && l.segmentMillis != noLimit {
		text += fmt.Sprintf(" A segment takes new records for up to %s (%s) or %s (%s).",
			Format(segmentTime, strconv.FormatInt(l.segmentMillis, 10)), segmentTime,
			Format(segmentBytes, strconv.FormatInt(l.segment, 10)), segmentBytes)
	}
	return text + " To delete records at once, trim the topic (gregor topic trim)."
}

// cutBySize estimates the first offset within a size, as if all records had the same size.
func cutBySize(p Extent, bytes int64) int64 {
	if p.Size < 0 {
		return -1
	}
	keptShare := min(float64(bytes)/float64(max(p.Size, 1)), 1)
	return p.End - int64(float64(p.End-p.Start)*keptShare)
}

// segmentRule explains why a size limit frees less than the bytes beyond it. A segment is deleted only if the partition
// still reaches the limit without the segment, so up to one segment beyond the limit stays.
func (l limits) segmentRule(beyondLimit, certain int64) string {
	frees := "may free nothing until the topic grows"
	if certain > 0 {
		frees = fmt.Sprintf("frees between %s and %s of each copy", bytesize.Text(certain), bytesize.Text(beyondLimit))
	}
	return fmt.Sprintf("Only whole segments are deleted, and a partition can exceed retention.bytes by one segment (%s is %s), "+
		"so the size limit %s. To free space at once, trim the topic (gregor topic trim).",
		segmentBytes, Format(segmentBytes, strconv.FormatInt(l.segment, 10)), frees)
}

// timeText spells out the unit, because 6m may be meant as six months, and 7 as seven days.
func timeText(millis int64) string {
	const longest = 100 * 365 * 24 * time.Hour
	if millis < time.Second.Milliseconds() {
		return diagnose.Count(millis, "millisecond")
	}
	if millis > longest.Milliseconds() {
		return "more than 100 years"
	}
	return "about " + diagnose.Duration(time.Duration(millis)*time.Millisecond)
}
