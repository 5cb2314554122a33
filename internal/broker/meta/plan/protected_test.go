// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/keptapi"
	"gregor/internal/testing/assert"
)

// defaultsSchema accepts all settings, and has Kafka's defaults of topics.
type defaultsSchema struct{ stubSchema }

func (defaultsSchema) Validate(meta.Resource, map[string]string, map[string]string) error { return nil }

func (defaultsSchema) Default(_ meta.ResourceType, key string) (string, bool) {
	if p := config.Topics.Lookup(key); p != nil {
		return p.Default, true
	}
	return "", false
}

var (
	oldTopic   = meta.Resource{Type: meta.TopicResource, Name: "old"}
	allBrokers = meta.Resource{Type: meta.BrokerResource}
)

// changesOf reads words such as a=1; a word without a value removes its key.
func changesOf(words string) map[string]*string {
	changes := map[string]*string{}
	for word := range strings.FieldsSeq(words) {
		changes[word] = nil
		if key, value, found := strings.Cut(word, "="); found {
			delete(changes, word)
			changes[key] = &value
		}
	}
	return changes
}

func withChanges(t *testing.T, img *meta.Image, r meta.Resource, words string) *meta.Image {
	for key, value := range changesOf(words) {
		img = with(t, img, meta.ConfigRecord{Resource: r, Key: key, Value: value})
	}
	return img
}

func TestSettingsOfAProtectedTopic(t *testing.T) {
	t.Parallel()
	img := withChanges(t, cluster(t, 1), allBrokers, "log.cleaner.delete.retention.ms=86400000")
	img = withChanges(t, img, oldTopic, "gregor.protected=TRUE retention.ms=700000000 remote.storage.enable=true")
	for _, c := range []struct {
		of      meta.Resource
		changes string
		want    *kerr.Error
	}{
		{oldTopic, "retention.ms=800000000 segment.ms=1", nil},
		{oldTopic, "retention.ms=-1", nil},
		{oldTopic, "gregor.protected", nil},
		{oldTopic, "gregor.protected=false", nil},
		{oldTopic, "retention.ms=1", kerr.PolicyViolation},
		{oldTopic, "retention.ms", kerr.PolicyViolation},
		{oldTopic, "retention.bytes=5", kerr.PolicyViolation},
		{oldTopic, "cleanup.policy=compact", kerr.PolicyViolation},
		{oldTopic, "delete.retention.ms=1", kerr.PolicyViolation},
		{oldTopic, "remote.storage.enable=false remote.log.delete.on.disable=true", kerr.PolicyViolation},
		{oldTopic, "gregor.protected retention.ms=1", kerr.PolicyViolation},
		{allBrokers, "log.retention.ms=1", nil},
		{allBrokers, "log.retention.bytes=-1", nil},
		{allBrokers, "log.retention.bytes=5", nil}, // The topic does not inherit it.
		{allBrokers, "log.cleanup.policy=compact", kerr.PolicyViolation},
		{allBrokers, "log.cleaner.delete.retention.ms", kerr.PolicyViolation},
		{meta.Resource{Type: meta.BrokerResource, Name: "1"}, "log.cleanup.policy=compact", kerr.PolicyViolation},
	} {
		_, err := alter(img, c.of, img.Settings(c.of.Type, c.of.Name), changesOf(c.changes), defaultsSchema{})
		check(t, c.changes, apierror.Code(err), c.want)
	}
}

func TestAProtectedTopicGetsNoFirstLimit(t *testing.T) {
	t.Parallel()
	img := withChanges(t, cluster(t, 1), oldTopic, "gregor.protected=true retention.ms")
	for changes, want := range map[string]*kerr.Error{
		"segment.ms=1":                            nil,
		"retention.ms=-1":                         nil,
		"retention.ms=800000000":                  kerr.PolicyViolation,
		"gregor.protected retention.ms=800000000": nil,
		"gregor.protected retention.ms=1":         kerr.PolicyViolation,
	} {
		_, err := alter(img, oldTopic, img.Settings(oldTopic.Type, oldTopic.Name), changesOf(changes), defaultsSchema{})
		check(t, changes, apierror.Code(err), want)
	}
}

func TestAProtectedTopicAdoptsNoLogsInPlaceOfItsOwn(t *testing.T) {
	t.Parallel()
	img := withChanges(t, cluster(t, 2), oldTopic, "gregor.protected=true")
	req := keptapi.Adoption{Name: "old", Logs: []keptapi.Log{keptOn(img.Topic("old").ID, 2, 0, 5, 1)}, Replace: []int32{0}}
	_, err := adopt(t, img, req)
	check(t, "replacing a partition", apierror.Code(err), kerr.PolicyViolation)
}

func TestAProtectedTopicIsNotDeleted(t *testing.T) {
	t.Parallel()
	img := withChanges(t, cluster(t, 2), oldTopic, "gregor.protected=true")
	records, resp := DeleteTopics(img, &kmsg.DeleteTopicsRequest{TopicNames: []string{"old", "wide"}}, env())
	check(t, "by name", resp.Topics[0].ErrorCode, kerr.PolicyViolation)
	assert.Equal(t, "records", records, []meta.Record{meta.RemoveTopicRecord{ID: img.Topic("wide").ID}})

	_, resp = DeleteTopics(img, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: img.Topic("old").ID}}}, env())
	check(t, "by id", resp.Topics[0].ErrorCode, kerr.PolicyViolation)
}

func TestNoMirrorIsProtected(t *testing.T) {
	t.Parallel()
	l := newLinked(t)
	l.img = withChanges(t, l.img, oldTopic, "gregor.protected=true")
	refused := l.round(LinkRound{InPlace: []InPlaceMirror{{Topic: l.img.Topic("old").ID, Source: meta.UUID{8}, ReadOnlyKey: "text"}}})
	if l.img.Importing("old") || !strings.Contains(refused["old"], "is protected") {
		t.Errorf("a reverse link over a protected topic: refused %q, want a refusal and no mirror", refused)
	}

	_, err := alter(l.img, meta.Resource{Type: meta.TopicResource, Name: "m"}, nil, changesOf("gregor.protected=true"), defaultsSchema{})
	check(t, "protecting a mirror", apierror.Code(err), kerr.PolicyViolation)
}

// compactingSchema is that of brokers whose files say log.cleanup.policy=compact.
type compactingSchema struct{ defaultsSchema }

func (s compactingSchema) Default(kind meta.ResourceType, key string) (string, bool) {
	if key == "cleanup.policy" {
		return "compact", true
	}
	return s.defaultsSchema.Default(kind, key)
}

func TestAProtectedTopicCannotMakeAnInheritedCompactionItsOwn(t *testing.T) {
	t.Parallel()
	img := withChanges(t, cluster(t, 1), oldTopic, "gregor.protected=true")
	for changes, want := range map[string]*kerr.Error{"cleanup.policy=compact": kerr.PolicyViolation, "cleanup.policy=": nil} {
		_, err := alter(img, oldTopic, img.Settings(oldTopic.Type, oldTopic.Name), changesOf(changes), compactingSchema{})
		check(t, changes, apierror.Code(err), want)
	}
}

func TestAProtectedTopicKeepsItsNamedGroups(t *testing.T) {
	t.Parallel()
	img := cluster(t, 1)
	img = withChanges(t, img, oldTopic, "gregor.protected=true gregor.retention.groups=a,b")
	for changes, want := range map[string]*kerr.Error{
		"gregor.retention.groups=c,b,a":                   nil,
		"gregor.protected":                                nil,
		"gregor.retention.groups=a":                       kerr.PolicyViolation,
		"gregor.retention.groups":                         kerr.PolicyViolation,
		"gregor.protected gregor.retention.groups":        kerr.PolicyViolation,
		"gregor.protected gregor.retention.finished.ms=0": kerr.PolicyViolation,
	} {
		_, err := alter(img, oldTopic, img.Settings(oldTopic.Type, oldTopic.Name), changesOf(changes), defaultsSchema{})
		check(t, changes, apierror.Code(err), want)
	}
}
