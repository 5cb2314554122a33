// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// settingsOf reads words such as a=1.
func settingsOf(words string) map[string]string {
	settings := map[string]string{}
	for word := range strings.FieldsSeq(words) {
		key, value, _ := strings.Cut(word, "=")
		settings[key] = value
	}
	return settings
}

const kafkaDefaults = "log.retention.hours=168 log.retention.bytes=-1 log.cleanup.policy=delete " +
	"log.cleaner.delete.retention.ms=86400000 log.cleaner.min.compaction.lag.ms=0 "

func TestLosses(t *testing.T) {
	const protected = "gregor.protected=true "
	for _, c := range []struct {
		own, after string
		brokers    []string
		want       string
	}{
		{protected, "", []string{""}, "[retention.ms changes from -1 to 7d]"},
		{protected, "gregor.protected=false", []string{""}, "[retention.ms changes from -1 to 7d]"},
		{protected, "retention.ms=-1", []string{""}, "[]"},
		{protected, "retention.ms=-1", []string{"", "log.retention.bytes=1024"}, "[retention.bytes changes from -1 to 1KiB]"},
		{protected, "", []string{"log.retention.hours=-1"}, "[]"},
		{protected, "", []string{"log.cleanup.policy=compact"}, "[cleanup.policy changes from none to compact]"},
		{protected + "cleanup.policy=compact", "cleanup.policy=compact", []string{""}, "[]"},
		{protected + "retention.ms=5", "retention.ms=5", []string{""}, "[]"},
		{protected, "retention.ms=-1", nil, "[retention.bytes changes from -1 to the brokers' default]"},
		{protected, "retention.ms=-1 retention.bytes=-1", nil, "[]"},
		{"retention.ms=-1", protected, nil, "[]"},
		{"retention.ms=-1", "", []string{"log.retention.minutes=1"}, "[retention.ms changes from -1 to 1m]"},
		{"retention.ms=1", "", []string{""}, "[]"},
		{"cleanup.policy=compact", "", []string{""}, "[cleanup.policy changes from compact to delete]"},
		{"cleanup.policy=compact", "", nil, "[cleanup.policy changes from compact to the brokers' default]"},
		{"cleanup.policy=compact,delete", "", nil, "[]"},
		{"cleanup.policy=compact", "cleanup.policy=compact retention.ms=1", []string{""}, "[]"},
		{"cleanup.policy=compact min.compaction.lag.ms=1000", "cleanup.policy=compact", []string{""}, "[min.compaction.lag.ms changes from 1s to 0]"},
		{"min.compaction.lag.ms=1000", "", []string{""}, "[]"},
		{"remote.storage.enable=true", "", nil, "[remote.storage.enable changes from true to false]"},
	} {
		topic := Topic{Own: settingsOf(c.own), Inherited: settingsOf("retention.ms=-1 retention.bytes=-1")}
		if _, isOwn := topic.Own[Policy]; !isOwn {
			topic.Inherited[Policy] = "delete"
		}
		var brokers []Values
		for _, words := range c.brokers {
			brokers = append(brokers, Defaults(settingsOf(kafkaDefaults+words)))
		}
		losses := topic.Losses(settingsOf(c.after), brokers)
		assert.Equal(t, fmt.Sprintf("%q to %q on %q", c.own, c.after, c.brokers), fmt.Sprint(losses), c.want)
	}
}

// If the brokers get a new rule by which a topic's settings hide a default, this package must learn it too.
func TestEffectiveValuesAreThoseOfABroker(t *testing.T) {
	choices := []string{
		"gregor.keys=conditional",
		"gregor.protected=true", "remote.storage.enable=true", "cleanup.policy=compact", "retention.ms=5", "retention.bytes=6",
		"gregor.retention.groups=workers",
	}
	for _, file := range []string{"", "log.cleanup.policy=compact,delete log.retention.bytes=9 log.retention.minutes=2"} {
		loaded := assert.Must(config.Load(config.Options{Overrides: strings.Fields(file), SingleNode: true}))
		for chosen := range 1 << len(choices) {
			own := map[string]string{}
			for i, choice := range choices {
				if chosen&(1<<i) != 0 {
					maps.Copy(own, settingsOf(choice))
				}
			}

			got, b := effective(own, Defaults(settingsOf(kafkaDefaults+file))), loaded.Broker().Topic("t", own)
			assert.Equal(t, fmt.Sprint(own, " with ", file),
				fmt.Sprint(got.mayHave("delete"), got.mayHave("compact"), " ", got["retention.ms"], " ", got["retention.bytes"]),
				fmt.Sprint(b.Delete, b.Compact && b.MinCompactionLagMs < math.MaxInt64, " ", b.RetentionMs, " ", b.RetentionBytes))
		}
	}
}

// layers are the settings of a broker in the order of precedence.
type layers [4]string

// fakeCluster refuses to describe the topic if it has no settings, and the brokers that have no defaults.
type fakeCluster struct {
	topic   string
	brokers []layers
}

func (f fakeCluster) send(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	asked, isDescribe := req.(*kmsg.DescribeConfigsRequest)
	if !isDescribe {
		resp := &kmsg.MetadataResponse{}
		for id := range f.brokers {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(id)})
		}
		return resp, nil
	}

	sources, settings := []kmsg.ConfigSource{kmsg.ConfigSourceDynamicTopicConfig}, []string{f.topic}
	if r := asked.Resources[0]; r.ResourceType == kmsg.ConfigResourceTypeBroker {
		sources, settings = precedence, f.brokers[assert.Must(strconv.Atoi(r.ResourceName))][:]
	}
	var r kmsg.DescribeConfigsResponseResource
	for i, source := range sources {
		for name, value := range settingsOf(settings[i]) {
			at := slices.IndexFunc(r.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Name == name })
			if at < 0 {
				at = len(r.Configs)
				r.Configs = append(r.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value, Source: source})
			}
			synonym := kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: name, Value: &value, Source: source}
			r.Configs[at].ConfigSynonyms = append(r.Configs[at].ConfigSynonyms, synonym)
		}
	}
	if len(r.Configs) == 0 {
		r.ErrorCode = kerr.ClusterAuthorizationFailed.Code
	}
	return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{r}}, nil
}

func TestWarnings(t *testing.T) {
	const forever, held = "log.retention.ms=-1", "gregor.retention.hold=true"
	plain := layers{3: kafkaDefaults}
	with := func(own, ofAll, file string) layers { return layers{own, ofAll, file, kafkaDefaults} }
	for _, c := range []struct {
		cluster      fakeCluster
		name, change string // The name is that of the topic t, or of brokers.
		want         string
	}{
		{fakeCluster{"gregor.protected=true", []layers{plain}}, "t", "gregor.protected", "For topic t, retention.ms changes from -1 to 7d"},
		{fakeCluster{"gregor.protected=true", []layers{{}}}, "t", "gregor.protected", "from -1 to the brokers' default"},
		{fakeCluster{"gregor.protected=true", []layers{plain}}, "t", "gregor.protected retention.ms=-1", ""},
		{fakeCluster{"retention.ms=5", []layers{plain}}, "t", "retention.ms", ""},
		{fakeCluster{"retention.ms=5", []layers{plain}}, "t", "retention.ms=4", "from 5"},
		{fakeCluster{}, "t", "retention.ms", "cannot be read"},
		{fakeCluster{}, "t", "segment.ms", ""},

		{fakeCluster{brokers: []layers{with("", forever, "")}}, "", "log.retention.ms", "retention.ms changes from -1 to 7d"},
		{fakeCluster{brokers: []layers{with("", forever, forever)}}, "", "log.retention.ms", ""},
		{fakeCluster{brokers: []layers{with(forever, forever, "")}}, "", "log.retention.ms", ""},
		{fakeCluster{brokers: []layers{with(forever, forever, ""), with("", forever, "")}}, "", "log.retention.ms", "from -1 to 7d"},
		{fakeCluster{brokers: []layers{with(forever, "log.retention.ms=1000", "")}}, "0", "log.retention.ms", "from -1 to 1s"},
		{fakeCluster{brokers: []layers{with(forever, forever, "")}}, "0", "log.retention.ms", ""},
		{fakeCluster{brokers: []layers{plain}}, "0", "log.cleanup.policy=compact", "from delete to compact"},
		{fakeCluster{brokers: []layers{with("", held, "")}}, "", "gregor.retention.hold", "begin again"},
		{fakeCluster{brokers: []layers{with("", held, "")}}, "0", "gregor.retention.hold=false", "begin again"},
		{fakeCluster{brokers: []layers{with("", held, held)}}, "", "gregor.retention.hold", ""},
		{fakeCluster{brokers: []layers{{}}}, "", "log.retention.ms", "cannot be read"},
		{fakeCluster{}, "", "num.io.threads", ""},
	} {
		change, kind := Change{}, kmsg.ConfigResourceTypeBroker
		for key, value := range settingsOf(c.change) {
			change[key] = nil
			if value != "" {
				change[key] = &value
			}
		}
		if c.name == "t" {
			kind = kmsg.ConfigResourceTypeTopic
		}
		got := Warning(t.Context(), c.cluster.send, kind, c.name, change)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s of %q in %v: got %q, want %q", c.change, c.name, c.cluster, got, c.want)
		}
	}
}
