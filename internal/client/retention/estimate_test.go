// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestEstimates(t *testing.T) {
	// The first partition has 1,000 records of 10 KB, and 400 of them are older than any time limit.
	partitions, firstKept := []Extent{{100, 1100, 10_000_000}, {0, 0, 0}}, []int64{500, 0}
	for _, c := range []struct{ own, after, want string }{
		{"", "retention.ms=7", "for 7 milliseconds. That expires up to 400 records now or within 5 minutes. The brokers can delete all"},
		{"", "retention.ms=7", "and also any that arrive and expire in that time"},
		{"segment.bytes=1000000", "segment.bytes=1000000 retention.ms=7", "400 records now or within 5 minutes. The brokers can delete all"},
		{"", "retention.bytes=3000000", "The size limit deletes up to 6.7 MiB of the oldest records now"},
		{"", "retention.bytes=3000000", "that is up to 1,000 records. Only whole segments are deleted, so the limit may free nothing"},
		{"segment.bytes=2000000", "segment.bytes=1 retention.bytes=3000000", "deletes up to 6.7 MiB"},
		{"", "retention.bytes=9000000 retention.ms=5000", "That expires up to 400 records"},
		{"", "retention.bytes=3000000 retention.ms=5000", "has a newer one. The size limit deletes up to 6.7 MiB"},
		{"", "retention.bytes=20000000", "That deletes no records now."},
		{"retention.ms=-1", "", "keeps records for about 7 days. That expires up to 400 records"},
		{"cleanup.policy=compact", "cleanup.policy=compact,delete", "That expires up to 400 records"},
		{"", "cleanup.policy=compact,delete retention.bytes=20000000", "What the other changes delete cannot be estimated."},
		{"remote.storage.enable=true", "remote.storage.enable=true retention.bytes=20000000", "may delete up to 1,000 records"},

		{"", "cleanup.policy=compact retention.ms=1", ""},
		{"", "retention.ms=-1", ""},
		{"retention.ms=5", "retention.ms=6", ""},
	} {
		topic := Topic{Own: settingsOf(c.own)}
		var forecast Forecast
		l, known := topic.stricterLimits(settingsOf(c.after), []Values{Defaults(settingsOf(kafkaDefaults))})
		if known && l.millis == noLimit {
			forecast = l.describe(partitions, nil)
		} else if known {
			forecast = l.describe(partitions, firstKept)
		}

		got := forecast.Text
		if want := strings.Contains(got, "no records now"); forecast.DeletesNothingNow != want {
			t.Errorf("%q to %q: DeletesNothingNow must be %t beside %q", c.own, c.after, want, got)
		}

		deniesLoss := strings.Contains(got, "no records now") && strings.Contains(got, "cannot be estimated")
		contradicts := strings.Contains(got, "That deletes") && strings.Contains(got, "may free nothing")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) || deniesLoss || contradicts {
			t.Errorf("%q to %q: got %q, want %q", c.own, c.after, got, c.want)
		}
	}
}

func TestAnOutdatedExtentDoesNotLowerAnEstimate(t *testing.T) {
	for want, got := range map[string]string{
		"up to 15 records now": limits{millis: 1000, bytes: noLimit}.describe([]Extent{{0, 10, 100}}, []int64{15}).Text,
		"an unknown number":    limits{millis: noLimit, bytes: 200}.describe([]Extent{{-1, -1, 100}}, nil).Text,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNoEstimateWithoutTheDefault(t *testing.T) {
	topic := Topic{Own: settingsOf("retention.ms=-1"), Inherited: settingsOf("cleanup.policy=delete retention.bytes=-1")}
	_, known := topic.stricterLimits(nil, nil)
	assert.Equal(t, "known", known, false)
}

func TestDescribeAll(t *testing.T) {
	for want, partitions := range map[string][]Extent{
		"no records":                      {{5, 5, 100}},
		"up to 3 records (300 B on disk)": {{0, 1, 100}, {5, 7, 200}},
		"up to 1 record (size unknown)":   {{0, 1, -1}},
		"an unknown number of records":    {{5, 5, 0}, {-1, -1, -1}},

		"up to 1 record and an unknown number in 1 partition": {{0, 1, 9}, {-1, -1, -1}},
	} {
		assert.Equal(t, fmt.Sprint(partitions), DescribeAll(partitions), want)
	}
}

func TestTrimSteps(t *testing.T) {
	topic := Topic{Own: settingsOf("retention.bytes=5"), Inherited: settingsOf("cleanup.policy=compact")}
	_, restore := topic.TrimSteps()
	assert.Equal(t, "restoring step", restore, "--unset cleanup.policy --unset retention.ms retention.bytes=5")

	for policy, want := range map[string]bool{"compact": true, "compact,delete": false, "delete": false, "": false} {
		topic.Inherited[Policy] = policy
		assert.Equal(t, "refusal with the policy "+policy, topic.RefusesTrim(), want)
	}
}
