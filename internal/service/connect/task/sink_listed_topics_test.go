// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/service/connect/task"
	"gregor/internal/testing/assert"
)

// withoutFile makes the worker a standalone one that cannot store anything.
func (f *fixture) withoutFile() {
	f.options.Standalone = true
	f.Worker["offset.storage.file.filename"] = filepath.Join(os.Args[0], "offsets")
}

func TestASinkWithTooManyTopicsForANoteCommits(t *testing.T) {
	f := newFixture(t)
	f.withoutFile()
	topics := "topics=t"
	for i := range 20 {
		name := fmt.Sprintf("%0240d", i)
		f.broker.Topic(name, 1)
		topics += "," + name
	}

	f.Produce("t", "a")
	h := f.start(sink, topics)
	f.awaitRecords(h, 1)
	h.Stop()
	f.equal(f.offsets(sink, topics), "[map[kafka_offset:1]]")

	// The client's own metadata would not fit into a small offset.metadata.max.bytes either.
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(f.broker.Addr())))
	defer cl.Close()
	admin := kadm.NewClient(cl)
	group := assert.Must(admin.ListGroups(t.Context())).Groups()[0]
	stored, _ := assert.Must(admin.FetchOffsets(t.Context(), group)).Lookup("t", 0)
	assert.Equal(t, "the metadata", stored.Metadata, "")
}

func TestASinkCreatesNewTopicsButNoDeletedOnes(t *testing.T) {
	tracked := task.Spec{UsedTopics: func() []string { return []string{"gone"} }}
	seen := task.Spec{RememberTopics: func(context.Context, []string) ([]string, error) { return []string{"gone"}, nil }}
	const byGroup = "by its group's offsets"
	for name, c := range map[string]struct {
		spec         task.Spec
		settings     string
		createsAdded bool
	}{
		byGroup:              {task.Spec{}, "", true},
		"with a history":     {tracked, "", true},
		"in its own process": {tracked, "gregor.isolation=process", true},
		"by its seen topics": {seen, "gregor.isolation=process", true},
		"if it is forbidden": {tracked, "consumer.override.allow.auto.create.topics=false", false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			if name == byGroup {
				f.withoutFile()
			}
			cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(f.broker.Addr())))
			defer cl.Close()
			exists := func(topic string) bool {
				request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
				return assert.Must(request.RequestWith(t.Context(), cl)).Topics[0].ErrorCode == 0
			}

			h := f.start(sink, "topics=t,gone")
			f.Await("the topics of a new sink", func() bool { return exists("t") && exists("gone") })
			f.Produce("gone", "a")
			f.Produce("t", "b")
			f.awaitRecords(h, 2)
			h.Stop()
			assert.Must(kadm.NewClient(cl).DeleteTopic(t.Context(), "gone"))
			f.Await("the deletion", func() bool { return !exists("gone") })

			h = f.startSpec(c.spec, sink, "topics=t,gone,added consumer.override.metadata.max.age.ms=3600000", c.settings)
			f.Produce("t", "c")
			f.awaitRecords(h, 1)
			f.Await("the added topic", func() bool { return exists("added") == c.createsAdded })
			assert.Equal(t, "the deleted topic exists", exists("gone"), false)

			f.broker.Topic("gone", 1)
			f.check(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "gone", Value: []byte("d")}).FirstErr())
			f.awaitRecords(h, 2)
		})
	}
}
