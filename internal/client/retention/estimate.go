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
	byTime  = "retention.ms"
	bySize  = "retention.bytes"
	noLimit = -1
	// lookahead is the default of log.retention.check.interval.ms. Records go on expiring between a plan and the brokers' next check.
	lookahead = 5 * time.Minute
)

// NoEffect is the warning for a limit on a topic that IgnoresLimit.
const NoEffect = "This has no effect while cleanup.policy does not contain delete."

// Forecast is the most that the limits of a topic can delete after a change.
type Forecast struct {
	// Text has whole sentences.
	Text string
	// DeletesNothingNow reports that the change is known to delete none of the records that exist now.
	DeletesNothingNow bool
}

// IgnoresLimit tells whether a change sets a limit of time or size on a topic that is only compacted afterwards.
func IgnoresLimit(ctx context.Context, cl *kgo.Client, topic string, change Change) bool {
	setsLimit := func(key string) bool { return change[key] != nil && parseLimit(*change[key]) != noLimit }
	if !setsLimit(byTime) && !setsLimit(bySize) {
		return false
	}
	t, err := ReadTopic(ctx, cl.Request, topic)
	return err == nil && !effective(change.ApplyTo(t.Own), t.defaults(nil)).mayHave("delete")
}

// Estimate returns the zero Forecast if no limit becomes stricter, or if the new limits are not known. It must be called before the change.
func Estimate(ctx context.Context, cl *kgo.Client, topic string, partitions []Extent, change Change) Forecast {
	t, err := ReadTopic(ctx, cl.Request, topic)
	if err != nil {
		return Forecast{}
	}
	l, known := t.stricterLimits(change.ApplyTo(t.Own), readDefaults(ctx, cl.Request))
	if !known {
		return Forecast{}
	}

	var firstKept []int64
	if l.millis != noLimit {
		firstKept = offsetsAfter(ctx, cl, topic, len(partitions), time.Now().Add(lookahead).UnixMilli()-l.millis)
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
	tiered        bool // The brokers report only the local part of a partition's size.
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
	l := limits{millis: noLimit, bytes: noLimit}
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

// describe takes the offset of the first record in each partition that outlasts the lookahead, or nil without a time limit.
//
// Clients see neither where segments begin nor how large single records are. A deletion cannot be undone, so all figures are upper
// bounds, and none is a guess.
func (l limits) describe(partitions []Extent, firstKept []int64) Forecast {
	var sentences []string
	var expired Deletion
	for i, offset := range firstKept {
		p := partitions[i]
		p.End = max(p.End, offset) // The extent may be older than the offset.
		expired.Add(p, offset)
	}
	if l.millis != noLimit {
		sentences = append(sentences, "The topic then keeps records for "+timeText(l.millis)+".")
	}
	if expired != (Deletion{}) {
		sentences = append(sentences, "That expires "+expired.String()+" now or within "+diagnose.Duration(lookahead)+".",
			"The brokers can delete all of them by then, and also any that arrive and expire in that time.",
			"An expired record stays while its segment has a newer one.")
	}

	ofSize := l.describeSizeLimit(partitions)
	deletesNothingNow := ofSize == "" && expired == Deletion{} && !l.deletesMore
	switch {
	case ofSize != "":
		sentences = append(sentences, ofSize)
	case deletesNothingNow:
		sentences = append(sentences, "That deletes no records now.")
	}
	if l.deletesMore {
		sentences = append(sentences, "What the other changes delete cannot be estimated.")
	}
	return Forecast{Text: strings.Join(sentences, " "), DeletesNothingNow: deletesNothingNow}
}

// describeSizeLimit returns "" if the limit deletes nothing now. Any share of a partition's records can be beyond the limit, because
// the oldest ones may be the smallest.
func (l limits) describeSizeLimit(partitions []Extent) string {
	var atRisk Deletion
	var beyondLimit int64
	isSized := !l.tiered
	for _, p := range partitions {
		if l.tiered || !p.Known() || p.Size < 0 || p.Size > l.bytes {
			atRisk.Add(p, p.End)
			beyondLimit += p.Size - l.bytes
			isSized = isSized && p.Known() && p.Size >= 0
		}
	}

	switch {
	case l.bytes == noLimit || atRisk == Deletion{}:
		return ""
	case !isSized:
		return "The size of the topic is not known, so the size limit may delete " + atRisk.String() + "."
	}
	return fmt.Sprintf("The size limit deletes up to %s of the oldest records now, and more as the topic grows. "+
		"Depending on their sizes, that is %s. Only whole segments are deleted, so the limit may free nothing until the topic grows. "+
		"To delete records at once, trim the topic (gregor topic trim).", bytesize.Text(beyondLimit), atRisk)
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
