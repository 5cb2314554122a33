// SPDX-License-Identifier: Apache-2.0

package config

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

// withGroups returns a topic's settings from words such as a=1, with a named group unless the words say otherwise.
func withGroups(words string) map[string]string {
	own := map[string]string{TopicRetentionGroups: "workers"}
	for word := range strings.FieldsSeq(words) {
		key, value, _ := strings.Cut(word, "=")
		own[key] = value
	}
	return own
}

func TestRefusalsOfRetentionThatWaitsForGroups(t *testing.T) {
	t.Parallel()
	b := mustLoad(t, "", Options{}).Broker()
	for words, want := range map[string]string{
		"gregor.retention.finished.ms=0 retention.bytes=5":         "",
		"gregor.protected=true":                                    "",
		"gregor.keys=conditional gregor.retention.finished.ms=-1":  "",
		"gregor.keys=indexed gregor.retention.finished.ms=5":       "",
		"gregor.retention.groups= cleanup.policy=compact":          "",
		"gregor.retention.groups=a,,b":                             "error: none empty",
		"gregor.retention.finished.ms=-2":                          "error: at least -1",
		"gregor.retention.groups= gregor.retention.finished.ms=5":  "error: needs gregor.retention.groups",
		"cleanup.policy=delete,compact":                            "error: cannot be compacted",
		"remote.storage.enable=true":                               "error: cannot be tiered",
		"cleanup.policy= gregor.retention.finished.ms=5":           "error: needs cleanup.policy=delete",
		"gregor.keys=conditional gregor.retention.finished.ms=5":   "error: its conditions need",
		"gregor.protected=true gregor.retention.finished.ms=86400": "error: a commit would then delete",
	} {
		assert.Result(t, words, "", b.ValidateTopic(withGroups(words)), want)
	}
	assert.Result(t, "an internal topic", "", ValidateGroupRetentionOf(OffsetsTopic, withGroups("")), "error: an internal topic")
}

func TestDefaultsDoNotDeleteUnfinishedRecords(t *testing.T) {
	t.Parallel()
	b := mustLoad(t, "log.retention.bytes=5\nlog.retention.ms=7\nlog.cleanup.policy=compact,delete\n", Options{}).Broker()
	got := b.Topic("t", map[string]string{TopicRetentionGroups: " b , a,b"})
	assert.Equal(t, "groups", got.GroupRetention, GroupRetention{Groups: []string{"a", "b"}, FinishedMs: -1})
	assert.Equal(t, "limits", []int64{got.RetentionBytes, got.RetentionMs}, []int64{-1, 7})
	assert.Equal(t, "compaction", got.Compact, false)
	assert.Equal(t, "its own limit", b.Topic("t", withGroups("retention.bytes=9")).RetentionBytes, 9)
	assert.Equal(t, "the limit with an empty list", b.Topic("t", withGroups("gregor.retention.groups=")).RetentionBytes, 5)
}

func TestANamedShareGroupBeginsAtTheStart(t *testing.T) {
	t.Parallel()
	b := mustLoad(t, "", Options{}).Broker()
	for own, want := range map[string]int64{"": -2, "latest": -1} {
		g := b.Delivery.Of(func(name string) (string, bool) { return own, own != "" && name == "share.auto.offset.reset" })
		assert.Equal(t, "the start with the own value "+own, g.AsNamedGroup().StartTime(time.Now()), want)
	}
}
