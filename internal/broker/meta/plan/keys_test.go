// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/keptapi"
	"gregor/internal/testing/assert"
)

func TestOnlyTheIndexCanBeSwitched(t *testing.T) {
	t.Parallel()
	const indexed, conditional = "gregor.keys=indexed", "gregor.keys=conditional"
	for _, c := range []struct {
		had, changes string
		want         *kerr.Error
	}{
		{"", indexed, nil},
		{indexed, "gregor.keys", nil},
		{indexed, "gregor.keys=none", nil},
		{conditional, conditional + " retention.ms=5", nil},
		{"", conditional, kerr.InvalidConfig},
		{indexed, conditional, kerr.InvalidConfig},
		{conditional, indexed, kerr.InvalidConfig},
		{conditional, "gregor.keys", kerr.InvalidConfig},
		{conditional + " gregor.protected=true retention.ms=800000000", "retention.ms", nil},
		{conditional + " gregor.protected=true", "gregor.protected retention.ms=800000000", kerr.PolicyViolation},
	} {
		img := withChanges(t, cluster(t, 1), oldTopic, c.had)
		_, err := alter(img, oldTopic, img.Settings(oldTopic.Type, oldTopic.Name), changesOf(c.changes), defaultsSchema{})
		check(t, c.had+" to "+c.changes, apierror.Code(err), c.want)
	}
}

func TestCreatingAndGrowingTopicsWithKeys(t *testing.T) {
	t.Parallel()
	e := env()
	e.Schema = defaultsSchema{}
	for _, c := range []struct {
		name, mode     string
		created, grown *kerr.Error
	}{
		{"t", "indexed", nil, nil},
		{"t", "conditional", nil, kerr.PolicyViolation},
		{config.OffsetsTopic, "indexed", kerr.InvalidConfig, kerr.UnknownTopicOrPartition},
	} {
		img, asked := cluster(t, 1), topic(c.name, 2, 1)
		asked.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: config.TopicKeys, Value: &c.mode}}
		_, records, err := createTopic(img, nil, &asked, e)
		check(t, "creating "+c.name+" as "+c.mode, apierror.Code(err), c.created)

		_, err = morePartitions(with(t, img, records...), &kmsg.CreatePartitionsRequestTopic{Topic: c.name, Count: 3}, 10, e)
		check(t, "growing "+c.name+" as "+c.mode, apierror.Code(err), c.grown)
	}
}

func TestAMirrorOfAnEarlierReleaseTakesTheModeOfItsSource(t *testing.T) {
	t.Parallel()
	l := newLinked(t)
	l.env.Schema = defaultsSchema{}
	copyTo := func(topic, words string) (refusal string) {
		return l.round(LinkRound{Settings: []LinkSettings{{Topic: l.img.Topic(topic).ID, Values: changesOf(words)}}})[topic]
	}

	assert.Equal(t, "refusal", copyTo("m", "gregor.keys=conditional retention.ms=-1"), "")
	assert.Equal(t, "mode", keyMode(l.img, "m"), config.KeysConditional)
	assert.Equal(t, "refusal of the removal", copyTo("m", "gregor.keys"), "")
	assert.Equal(t, "mode after the removal", keyMode(l.img, "m"), config.KeysNone)

	copyTo("old", "gregor.keys=conditional")
	assert.Equal(t, "mode of a topic that is no mirror", keyMode(l.img, "old"), config.KeysNone)
}

func TestOnlyConditionalLogsAreAdoptedAsSuch(t *testing.T) {
	t.Parallel()
	conditional := map[string]string{config.TopicKeys: "conditional"}
	log := keptOn(lostTopic, 1, 0, 0, 5)
	known := formerly(log, keptapi.Former{Partitions: 1, Settings: conditional})
	for _, c := range []struct {
		name  string
		log   keptapi.Log
		asked map[string]string
		want  *kerr.Error
	}{
		{"conditional", known, nil, nil},
		{"ordinary", formerly(log, keptapi.Former{Partitions: 1}), conditional, kerr.InvalidConfig},
		{"unknown", log, conditional, kerr.InvalidConfig},
	} {
		img, err := adopt(t, cluster(t, 1), keptapi.Adoption{Name: "t", Logs: []keptapi.Log{c.log}, Settings: c.asked})
		check(t, c.name, apierror.Code(err), c.want)
		if err == nil {
			assert.Equal(t, c.name+": mode", keyMode(img, "t"), config.KeysConditional)
		}
	}
}

func TestAConditionalTopicAlwaysHasItsOwnRetention(t *testing.T) {
	t.Parallel()
	e := env()
	e.Schema = defaultsSchema{}
	img, asked := cluster(t, 1), topic("t", 1, 1)
	asked.Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: config.TopicKeys, Value: new("conditional")}, {Name: "retention.ms", Value: new("5")},
	}
	_, records, err := createTopic(img, nil, &asked, e)
	assert.NoError(t, err)
	img = with(t, img, records...)
	r := meta.Resource{Type: meta.TopicResource, Name: "t"}
	want := map[string]string{config.TopicKeys: "conditional", "retention.ms": "5", "retention.bytes": "-1"}
	assert.Equal(t, "after the creation", img.Settings(r.Type, r.Name).Map(), want)

	records = assert.Must(alter(img, r, img.Settings(r.Type, r.Name), changesOf("retention.ms retention.bytes"), e.Schema))
	want["retention.ms"] = "-1"
	assert.Equal(t, "after the removal", with(t, img, records...).Settings(r.Type, r.Name).Map(), want)
}
