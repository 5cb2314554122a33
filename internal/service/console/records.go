// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/config"
	"gregor/internal/schema/registryclient"
	"gregor/internal/security/acl"
	"gregor/internal/service"
	"gregor/internal/service/console/record"
	"gregor/internal/service/console/source"
)

func init() {
	knownSettings = append(knownSettings, "preview", "registry.url")
	areas = append(areas, area{name: "records", routes: func() []route {
		const reading = "Read on the topic"
		send := change("records/send", "Write on the topic", sendRecords)
		send.maxBody = maxSendBytes
		return []route{
			read("records/topic", "Describe on the topic", describeRecordTopic), events("records/search", reading, searchRecords),
			events("records/follow", reading, followRecords), read("records/fields", reading, listRecordFields).every(10 * time.Second),
			download("records/export", reading, exportRecords), read("record", reading, showRecord), download("record/bytes", reading, downloadRecord), send,
		}
	}})
}

// recordSource says which topic is read, and how.
type recordSource struct {
	Topic                  string
	KeyFormat, ValueFormat record.Format
	Committed              bool
}

// topicReader reads a topic for a person.
type topicReader struct {
	topic    *source.Topic
	log      *record.Log
	decoder  *record.Decoder
	registry *registryclient.Client // nil if there is none
	// actor is the person, or for a masked preview the node. Records then reach the person only through decoder.
	actor service.Identity
	mask  string
}

func (c *call) openRecords(in recordSource) (r *topicReader, err error) {
	if !slices.Contains(record.Choices, in.KeyFormat) || !slices.Contains(record.Choices, in.ValueFormat) {
		return nil, invalid("There is no such format.")
	}
	r = &topicReader{actor: c.person, decoder: &record.Decoder{KeyFormat: in.KeyFormat, ValueFormat: in.ValueFormat}}
	if _, r.topic, err = c.topic(in.Topic); err != nil {
		return nil, err
	}
	if r.mask, err = c.recordMask(in.Topic); err != nil {
		return nil, err
	}
	if r.mask != "" {
		if r.decoder.Mask, err = record.ParseMask(r.mask); err != nil {
			return nil, fail(http.StatusForbidden, "There is no preview, because %s is not valid: %v.", config.TopicMask, err)
		}
		r.actor = c.env.Self()
	}
	if r.topic.Internal {
		r.decoder.Internal = c.options.InternalRecordJSON
	}
	if r.registry, err = c.recordRegistry(r.actor); err != nil {
		return nil, err
	}
	if r.registry != nil {
		r.decoder.UseRegistry(c.ctx, r.registry)
	}
	r.log = &record.Log{Client: c.clientOf(r.actor), Topic: in.Topic, Committed: in.Committed}
	r.log.Budget, err = c.searchBudget()
	return r, err
}

// recordMask returns "" for a person who may read the topic, the mask for one who may preview it, and a
// refusal for any other.
func (c *call) recordMask(topic string) (string, error) {
	refusal := c.require(acl.Topic, acl.Read, topic)
	// The server must opt in, because with previews the right to configure a topic leads to its records.
	if refusal == nil || !strings.EqualFold(c.settings.Text("preview"), "true") || !c.visible().Topic(topic) {
		return "", refusal
	}
	set, err := c.recordSettings(topic)
	if set[config.TopicMask] == "" || !strings.EqualFold(set[config.TopicMaskPreview], "true") {
		return "", cmp.Or(err, refusal)
	}
	return set[config.TopicMask], nil
}

// checkAccess ends a preview that is no longer allowed. The brokers cannot, since the node is reading.
func (r *topicReader) checkAccess(c *call) error {
	if r.mask == "" {
		return nil
	}
	mask, err := c.recordMask(r.topic.Name)
	if err == nil && mask != r.mask {
		return fail(http.StatusConflict, "The topic's mask has changed.")
	}
	return err
}

// recordSettings reads a topic's settings with the node's rights.
func (c *call) recordSettings(topic string) (map[string]string, error) {
	return remember(c, "record settings "+topic, time.Second, func() (map[string]string, error) {
		inner, release := c.within(callTimeout)
		defer release()
		described, err := kadm.NewClient(inner.clientOf(c.env.Self())).DescribeTopicConfigs(inner.ctx, topic)
		set := map[string]string{}
		for _, resource := range described {
			for _, setting := range resource.Configs {
				set[setting.Key] = strings.TrimSpace(setting.MaybeValue())
			}
		}
		return set, err
	})
}

// recordRegistry returns nil if the console has no schema registry.
func (c *call) recordRegistry(p service.Identity) (*registryclient.Client, error) {
	if address, inMemory, ok := c.env.Sibling("registry", p); ok {
		return registryclient.New(registryclient.Config{URLs: []string{address}, HTTP: inMemory})
	}
	if addresses := c.settings.List("registry.url"); len(addresses) > 0 {
		return registryclient.New(registryclient.Config{URLs: addresses})
	}
	return nil, nil
}

type recordTopic struct {
	Partitions int
	Doc        string
	Masked     bool
}

func describeRecordTopic(c *call, in struct{ Topic string }) (recordTopic, error) {
	_, t, err := c.topic(in.Topic)
	if err != nil {
		return recordTopic{}, err
	}
	set, _ := c.recordSettings(in.Topic) // the user of a standalone console may lack the right
	mask, _ := c.recordMask(in.Topic)    // the search reports a refusal
	return recordTopic{len(t.Partitions), set[config.TopicDoc], mask != ""}, nil
}
