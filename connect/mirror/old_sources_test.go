// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect/mirror/internal/offsets"
)

func TestTheCopyOfAConditionalTopicKeepsItsRecords(t *testing.T) {
	c, _ := Plugins()[0].Configure(properties(validFlow))
	for mode, want := range map[string]bool{"conditional": true, "indexed": false} {
		wanted, err := wantedSettings(c, []topicConfig{
			{Name: "gregor.keys", Value: &mode, Source: kmsg.ConfigSourceDynamicTopicConfig},
			{Name: "retention.ms", Value: new("-1"), Source: kmsg.ConfigSourceDefaultConfig},
		})
		if (wanted["retention.ms"] != nil) != want || wanted["gregor.keys"] != nil || err != nil {
			t.Errorf("%s: the copy gets %v, %v; want no gregor.keys, and retention.ms: %v", mode, wanted, err, want)
		}
	}
}

func TestSettingsOfOtherReleases(t *testing.T) {
	const unlimited = "9223372036854775807"
	of011 := []topicConfig{{Name: "retention.ms", Value: new("-1"), IsDefault: true}, {Name: "segment.ms", Value: new("5")}}
	byDefault := func(name, value string) []topicConfig {
		return []topicConfig{{Name: name, Value: &value, Source: kmsg.ConfigSourceDefaultConfig}}
	}
	ownLimits := []topicConfig{{Name: maxBefore, Value: new("5")}, {Name: maxAfter, Value: new("6")}}
	for name, c := range map[string]struct {
		source       []topicConfig
		config, want string
	}{
		"0.11":               {of011, "", maxAfter + "=" + unlimited + " segment.ms=5"},
		"0.11, its defaults": {of011, brokerDefaults + "=true", maxAfter + "=" + unlimited + " retention.ms=-1 segment.ms=5"},
		"2.8 with a limit":   {byDefault(maxDifference, "7200000"), "", maxAfter + "=7200000"},
		"3.8":                {byDefault(maxAfter, unlimited), "", maxAfter + "=" + unlimited},
		"3.8, excluded":      {byDefault(maxAfter, unlimited), "config.properties.exclude=message.*", ""},
		"3.8, blacklisted":   {byDefault(maxAfter, unlimited), "config.properties.blacklist=message.*", ""},
		"4.0":                {byDefault(maxAfter, "3600000"), "", ""},
		"own limits":         {ownLimits, "", maxAfter + "=6"},
	} {
		config, _ := Plugins()[0].Configure(properties(validFlow, c.config))
		wanted, err := wantedSettings(config, c.source)
		var got []string
		for setting, value := range wanted {
			if value != nil {
				got = append(got, setting+"="+*value)
			}
		}
		slices.Sort(got)
		if strings.Join(got, " ") != c.want || err != nil {
			t.Errorf("%s: the copy gets %q, %v, want %s", name, got, err, c.want)
		}
	}
}

func TestOnlyUnknownSettingsAreLeftOut(t *testing.T) {
	asked := kmsg.CreateTopicsRequestTopic{Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms"}, {Name: "a.b"}}}
	for message, want := range map[string]string{
		"Unknown topic config name: a.b":                              "a.b",
		"Unknown topic config name: a.b (did you mean retention.ms?)": "a.b",
		"Unknown topic config name: a.bc":                             "",
		"Invalid value -1 for configuration retention.ms":             "",
	} {
		result := kmsg.CreateTopicsResponseTopic{ErrorCode: kerr.InvalidConfig.Code, ErrorMessage: &message}
		if got := unknownSetting(asked, result); got != want {
			t.Errorf("%s: the setting is %q, want %q", message, got, want)
		}
	}
}

func TestASourceWithoutEpochsHasLostNothing(t *testing.T) {
	for name, c := range map[string]struct {
		leaderEpoch  int32
		denied, lost bool
	}{"0.11": {-1, false, false}, "2.2 with ACLs": {0, true, false}, "2.7": {0, false, true}} {
		starts := kadm.ListedOffsets{"": {0: {}}}
		s := survey{
			topics: kadm.TopicDetails{"": {Partitions: kadm.PartitionDetails{0: {LeaderEpoch: c.leaderEpoch}}}},
			starts: starts, initial: starts, ends: kadm.ListedOffsets{"": {0: {Offset: 9}}},
			epochs: kadm.OffsetsForLeaderEpochs{"": {0: {LeaderEpoch: -1, EndOffset: 9}}}, epochsDenied: c.denied,
		}
		position := offsets.Position{Next: 9}
		log, _, err := s.log(&cursor{position: position})
		if _, change := position.Check(log); (change != nil) != c.lost || err != nil {
			t.Errorf("%s: the change is %v, %v, want a loss: %v", name, change, err, c.lost)
		}
	}
}

func TestTheLastCopiedRecordIdentifiesALog(t *testing.T) {
	now := time.UnixMilli(1000)
	copied, other, next := &kgo.Record{Offset: 4, Timestamp: now}, &kgo.Record{Offset: 4}, &kgo.Record{Offset: 5}
	for name, c := range map[string]struct {
		fetched  []*kgo.Record
		wasShort bool
		want     string
	}{
		"the same":            {[]*kgo.Record{copied, next}, false, "1 false"},
		"nothing new":         {[]*kgo.Record{copied}, false, "0 false"},
		"another":             {[]*kgo.Record{other, next}, false, "0 true"},
		"compacted":           {[]*kgo.Record{next}, false, "1 false"},
		"a new leader":        {[]*kgo.Record{copied, next}, true, "1 false"},
		"short, then missing": {[]*kgo.Record{next}, true, "0 true"},
	} {
		at := cursor{rereads: true, position: offsets.Position{Next: 5, Checksum: checksumOf(copied)}}
		short := offsets.Log{End: 3}
		if c.wasShort && (at.obstacle(short, now) == nil || at.obstacle(short, now.Add(electionGrace)) != nil) {
			t.Errorf("%s: want a short log to be judged only after %v", name, electionGrace)
		}

		records, stops := at.admit(c.fetched, now)
		if got := fmt.Sprint(len(records), stops); got != c.want {
			t.Errorf("%s: the number of records and the stop are %s, want %s", name, got, c.want)
		}
	}
}

func TestALogWithoutTheLastCopiedRecordIsUnknown(t *testing.T) {
	at := &cursor{rereads: true, needsProof: true, position: offsets.Position{Next: 5, Checksum: 1, Epoch: offsets.NoEpoch}}
	records, stops := at.admit([]*kgo.Record{{Offset: 7}}, time.Time{})
	if len(records) > 0 || !stops {
		t.Errorf("%d records are copied and the stop is %v, want none and a stop", len(records), stops)
	}

	starts := kadm.ListedOffsets{"": {0: {}}}
	s := survey{starts: starts, initial: starts, ends: kadm.ListedOffsets{"": {0: {Offset: 9}}}}
	log, _, err := s.log(at)
	if _, change := at.position.Check(log); err != nil || !strings.Contains(fmt.Sprint(change), "unknown whether") || change.Resume != 0 {
		t.Errorf("the change is %v, %v, want an unknown one that resumes at 0", change, err)
	}
}
