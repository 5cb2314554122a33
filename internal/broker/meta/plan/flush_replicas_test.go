// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestCreatingAnAllButOneTopic(t *testing.T) {
	t.Parallel()
	e := env()
	e.Schema = defaultsSchema{}
	img := cluster(t, 4)
	for _, c := range []struct {
		name     string
		img      *meta.Image
		topic    kmsg.CreateTopicsRequestTopic
		settings []string
		want     string
	}{
		{"three replicas", img, topic("t", 2, 3), []string{setMinISR, "2"}, ""},
		{"an assignment", img, assigned("t", []int32{1, 2, 3, 4}), []string{setMinISR, "3"}, ""},
		{"the cluster's minimum", withChanges(t, img, allBrokers, "min.insync.replicas=2"), topic("t", 1, 3), nil, ""},
		{"two replicas", img, topic("t", 1, 2), []string{setMinISR, "2"}, "error: at least 3 replicas"},
		{"the default replication", img, topic("t", 1, -1), []string{setMinISR, "2"}, "error: at least 3 replicas"},
		{"the default minimum", img, topic("t", 1, 3), nil, "error: would have 1"},
		{"a minimum of all replicas", img, topic("t", 1, 3), []string{setMinISR, "3"}, "error: would have 3"},
		{"no durability", img, topic("t", 1, 3), []string{setMinISR, "2", "gregor.durable", " FALSE"}, "error: gregor.durable=false"},
		{"unclean elections", img, topic("t", 1, 3), []string{setMinISR, "2", setUncleanElection, "True"}, "error: unclean"},
		{"an internal name", img, topic(config.OffsetsTopic, 1, 3), []string{setMinISR, "2"}, "error: is internal"},
	} {
		asked := configured(c.topic, append(c.settings, config.TopicFlushReplicas, config.FlushAllButOne)...)
		_, _, err := createTopic(c.img, nil, &asked, e)
		assert.Result(t, "a topic with "+c.name, "", err, c.want)
	}
}

const turnOn = "gregor.flush.replicas=all-but-one"

func TestChangingAllButOne(t *testing.T) {
	t.Parallel()
	plain := withChanges(t, trio(t), trioTopic, "min.insync.replicas=2")
	changed := func(change func(*meta.Partition)) *meta.Image {
		second := *plain.Partition("trio", 0)
		change(&second)
		return with(t, plain, meta.PartitionRecord{Topic: plain.Topic("trio").ID, Index: 1, Partition: second})
	}
	on := withChanges(t, plain, trioTopic, turnOn)
	off := withChanges(t, on, trioTopic, "gregor.flush.replicas")
	notDurable := withChanges(t, plain, trioTopic, "gregor.durable=false")
	mirror := with(t, plain, meta.ImportRecord{Import: meta.Import{Topic: plain.Topic("trio").ID, Phase: meta.ImportCopying, Link: "l"}})

	for _, c := range []struct {
		name          string
		img           *meta.Image
		changes, want string
	}{
		{"a plain topic", plain, turnOn, ""},
		{"a plain topic", plain, "gregor.flush.replicas=all gregor.durable=false", ""},
		{"a plain topic", plain, turnOn + " min.insync.replicas", "error: would have 1"},
		{"a plain topic", plain, turnOn + " min.insync.replicas=3", "error: would have 3"},
		{"a plain topic", plain, turnOn + " gregor.durable=false", "error: gregor.durable=false"},
		{"a plain topic", plain, turnOn + " unclean.leader.election.enable=true", "error: unclean"},
		{"the brokers' minimum", withChanges(t, plain, allBrokers, "min.insync.replicas=2"), turnOn + " min.insync.replicas", ""},
		{"a topic that is not durable", notDurable, turnOn + " gregor.durable=true", "error: First set gregor.durable=true"},
		{"brokers that are not durable", withChanges(t, plain, allBrokers, "gregor.durable=false"), turnOn, "error: not durable"},
		{"a mirror", mirror, turnOn, "error: while it is a mirror"},
		{"one replica out of sync", changed(func(p *meta.Partition) { p.ISR = []int32{1, 2} }), turnOn, ""},
		{"a partition with an ELR", changed(func(p *meta.Partition) { p.ISR, p.ELR = []int32{1}, []int32{2} }), turnOn, "error: too few"},
		{"an ELR and a lower minimum", withChanges(t, changed(func(p *meta.Partition) { p.ISR, p.ELR = []int32{1, 2}, []int32{3} }), trioTopic, "min.insync.replicas=3"), turnOn + " min.insync.replicas=2", "error: too few"},
		{"a lone member without an ELR", changed(func(p *meta.Partition) { p.ISR = []int32{1} }), turnOn, "error: too few"},
		{"a lone member and a minimum of 1", withChanges(t, changed(func(p *meta.Partition) { p.ISR = []int32{1} }), trioTopic, "min.insync.replicas=1"), turnOn + " min.insync.replicas=2", "error: too few"},
		{"a partition without a leader", changed(loseLeader), turnOn, "error: partition 1 has no leader"},
		{"a reassignment", changed(func(p *meta.Partition) { p.Removing = []int32{3} }), turnOn, "error: partition 1 is being reassigned"},
		{"a small partition", changed(func(p *meta.Partition) { p.Replicas, p.Dirs, p.ISR = p.Replicas[:2], p.Dirs[:2], p.ISR[:2] }), turnOn, "error: at least 3 replicas"},

		{"the setting", allButOneTrio(t), turnOn + " min.insync.replicas=1", ""},
		{"the setting", on, turnOn + " min.insync.replicas=1 gregor.durable=true unclean.leader.election.enable=false", ""},
		{"the setting without a leader", allButOneTrio(t, loseLeader), "gregor.flush.replicas=all", ""},
		{"the setting in a mirror", withChanges(t, mirror, trioTopic, turnOn), "gregor.flush.replicas", ""},
		{"the setting", on, "gregor.durable=false", "error: gregor.durable=false"},
		{"the setting", on, "gregor.flush.replicas gregor.durable=false", "error: has had"},

		{"a former setting", off, "gregor.flush.replicas=all gregor.durable=true unclean.leader.election.enable=false", ""},
		{"a former setting", off, "gregor.durable=false", "error: has had"},
		{"a former setting", off, "unclean.leader.election.enable=true", "error: has had"},
		{"a former setting", withChanges(t, off, allBrokers, "gregor.durable=false"), turnOn, ""},
	} {
		_, err := alter(c.img, trioTopic, c.img.Settings(trioTopic.Type, trioTopic.Name), changesOf(c.changes), defaultsSchema{})
		assert.Result(t, c.changes+" for "+c.name, "", err, c.want)
	}
}

func TestAnInternalTopicDoesNotGetAllButOne(t *testing.T) {
	t.Parallel()
	img := with(t, trio(t), meta.TopicRecord{Name: config.OffsetsTopic, ID: meta.UUID{9}})
	_, err := alter(img, meta.Resource{Type: meta.TopicResource, Name: config.OffsetsTopic}, nil, changesOf(turnOn), defaultsSchema{})
	assert.Result(t, "the change", "", err, "error: is internal")
}

// formerAllButOneTrio has lost the setting by the older request, which removes what it does not name.
func formerAllButOneTrio(t *testing.T, changes ...func(*meta.Partition)) *meta.Image {
	img := allButOneTrio(t, changes...)
	withoutIt := kmsg.AlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "trio",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: setMinISR, Value: new("2")}},
	}
	img = with(t, img, assert.Must(alterAll(img, &withoutIt, defaultsSchema{}))...)
	assert.Equal(t, "the settings", img.Settings(meta.TopicResource, "trio").Map(), map[string]string{setMinISR: "2"})
	return img
}

func TestAFormerAllButOneTopicElectsNoLoneCandidate(t *testing.T) {
	t.Parallel()
	img := withChanges(t, formerAllButOneTrio(t, withCandidates(1)), allBrokers, "unclean.leader.election.enable=true")
	records, _ := ElectPostponed(img, 1, env())
	assert.Equal(t, "the leader", with(t, img, records...).Partition("trio", 0).Leader, meta.NoLeader)
}

func TestAnAllButOneTopicKeepsThreeReplicas(t *testing.T) {
	t.Parallel()
	for name, img := range map[string]*meta.Image{"with the setting": allButOneTrio(t), "after it": formerAllButOneTrio(t)} {
		img, code := reassign(t, img, "trio", 0, []int32{3, 2, 1})
		check(t, "three replicas "+name, code, nil)
		_, code = reassign(t, img, "trio", 0, []int32{1, 2})
		check(t, "two replicas "+name, code, kerr.InvalidReplicationFactor)
		_, code = reassign(t, img, "trio", 0, []int32{1})
		check(t, "one replica "+name, code, kerr.InvalidReplicationFactor)
	}
}

func TestAMirrorWithTooFewReplicasWaitsForAllDisks(t *testing.T) {
	t.Parallel()
	settings := map[string]string{config.TopicFlushReplicas: config.FlushAllButOne, setMinISR: "2"}
	pinned := map[string]string{"gregor.durable": "true", "unclean.leader.election.enable": "false"}
	for brokers, want := range map[int]map[string]string{1: pinned, 3: settings} {
		l := &linked{t: t, env: env(), now: 1000, img: cluster(t, brokers)}
		l.env.Schema = defaultsSchema{}
		l.command(LinkCommand{Action: CreateLink, Link: meta.Link{Cluster: "other"}}, nil)
		refused := l.round(LinkRound{New: []NewMirror{{Name: "m", Source: meta.UUID{7}, Partitions: 1, Replicas: 3, Settings: settings}}})
		assert.Equal(t, "refusals", len(refused), 0)
		assert.Equal(t, "settings", l.img.Settings(meta.TopicResource, "m").Map(), want)
	}
}
