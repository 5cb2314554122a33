// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/apierror"
	"gregor/internal/testing/assert"
)

func TestCreatingAnAllButOneTopic(t *testing.T) {
	t.Parallel()
	e := env()
	e.Schema = defaultsSchema{}
	img := with(t, cluster(t, 4), allButOneLevel)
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
		{"a low level", with(t, img, keysLevel), topic("t", 1, 3), []string{setMinISR, "2"}, "error: gregor.version=12"},
	} {
		asked := configured(c.topic, append(c.settings, config.TopicFlushReplicas, config.FlushAllButOne)...)
		_, _, err := createTopic(c.img, nil, &asked, e)
		assert.Result(t, "a topic with "+c.name, "", err, c.want)
	}
}

func TestAllButOneIsFixed(t *testing.T) {
	t.Parallel()
	const allButOne = "gregor.flush.replicas=all-but-one"
	for _, c := range []struct {
		had, changes string
		want         *kerr.Error
	}{
		{"", "gregor.flush.replicas=all", nil},
		{"gregor.flush.replicas=all", "gregor.flush.replicas gregor.durable=false", nil},
		{allButOne, allButOne + " min.insync.replicas=1 gregor.durable=true unclean.leader.election.enable=false", nil},
		{"", allButOne, kerr.InvalidConfig},
		{"gregor.flush.replicas=all", allButOne, kerr.InvalidConfig},
		{allButOne, "gregor.flush.replicas=all", kerr.InvalidConfig},
		{allButOne, "gregor.flush.replicas", kerr.InvalidConfig},
		{allButOne, "gregor.durable=false", kerr.InvalidConfig},
		{allButOne, "unclean.leader.election.enable=true", kerr.InvalidConfig},
	} {
		img := withChanges(t, with(t, trio(t), allButOneLevel), trioTopic, c.had)
		_, err := alter(img, trioTopic, img.Settings(trioTopic.Type, trioTopic.Name), changesOf(c.changes), defaultsSchema{})
		check(t, c.had+" to "+c.changes, apierror.Code(err), c.want)
	}

	withoutIt := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "trio"}
	_, err := alterAll(allButOneTrio(t), &withoutIt, defaultsSchema{})
	assert.Result(t, "AlterConfigs without the setting", "", err, "error: cannot be changed or removed")
}

func TestAnAllButOneTopicKeepsThreeReplicas(t *testing.T) {
	t.Parallel()
	img, code := reassign(t, allButOneTrio(t), "trio", 0, []int32{3, 2, 1})
	check(t, "three replicas", code, nil)
	_, code = reassign(t, img, "trio", 0, []int32{1, 2})
	check(t, "two replicas", code, kerr.InvalidReplicationFactor)
	_, code = reassign(t, img, "trio", 0, []int32{1})
	check(t, "one replica", code, kerr.InvalidReplicationFactor)
}

func TestAMirrorWithTooFewReplicasWaitsForAllDisks(t *testing.T) {
	t.Parallel()
	settings := map[string]string{config.TopicFlushReplicas: config.FlushAllButOne, setMinISR: "2"}
	pinned := map[string]string{"gregor.durable": "true", "unclean.leader.election.enable": "false"}
	for brokers, want := range map[int]map[string]string{1: pinned, 3: settings} {
		l := &linked{t: t, env: env(), now: 1000, img: with(t, cluster(t, brokers), allButOneLevel)}
		l.env.Schema = defaultsSchema{}
		l.command(LinkCommand{Action: CreateLink, Link: meta.Link{Cluster: "other"}}, nil)
		refused := l.round(LinkRound{New: []NewMirror{{Name: "m", Source: meta.UUID{7}, Partitions: 1, Replicas: 3, Settings: settings}}})
		assert.Equal(t, "refusals", len(refused), 0)
		assert.Equal(t, "settings", l.img.Settings(meta.TopicResource, "m").Map(), want)
	}
}
