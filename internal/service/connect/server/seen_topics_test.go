// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/connect"
	"gregor/internal/client/topics"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// idleSink counts its assignments, which follow a task's check of its topics.
type idleSink struct {
	connect.SinkTask
	assignments atomic.Int64
}

type sinkOffsets = map[connect.TopicPartition]int64

func (*idleSink) Plan(_ context.Context, c connect.Config, _ int) ([]connect.Config, error) {
	return c.Repeat(1), nil
}

func (s *idleSink) Open(context.Context, connect.Config, connect.Task) (connect.SinkTask, error) {
	return s, nil
}

func (s *idleSink) Assigned(context.Context, sinkOffsets) (sinkOffsets, error) {
	s.assignments.Add(1)
	return nil, nil
}

func (*idleSink) Revoked([]connect.TopicPartition)                 {}
func (*idleSink) Flush(context.Context, bool) (sinkOffsets, error) { return nil, nil }
func (*idleSink) Close() error                                     { return nil }

func TestASinkDoesNotRecreateATopicThatItNeverRead(t *testing.T) {
	for _, mode := range []string{"distributed", "untracked", "standalone"} {
		t.Run(mode, func(t *testing.T) {
			c, sink := newCluster(t), &idleSink{}
			config := c.config(fmt.Sprint("topic.tracking.enable=", mode != "untracked"))
			config.Standalone = mode == "standalone"
			config.Plugins = []connect.Plugin{{Name: "idle", Sink: func() connect.Sink { return sink }}}
			save := func(a api, topics string) {
				a.want(`PUT /connectors/n/config {"connector.class":"idle","topics":"`+topics+`"}`, `^20[01]`)
			}
			exists := func(topic string) bool {
				_, err := topics.Describe(t.Context(), c.client, topic, false)
				return err == nil
			}

			a := c.launch(config)
			save(a, "out")
			await.True(t, "an assignment", func() bool { return sink.assignments.Load() > 0 })
			a.stop()
			assert.Must(c.admin().DeleteTopic(t.Context(), "out"))
			await.True(t, "the deletion", func() bool { return !exists("out") })

			// Another name has the effect of an expired group.
			config.Properties["consumer.group.id"] = "second"
			a = c.launch(config)
			save(a, "out,added")
			await.True(t, "the added topic", func() bool { return exists("added") })
			assert.Equal(t, "the deleted topic exists", exists("out"), false)

			a.want("PUT /connectors/n/stop", `^20`)
			a.await("/connectors/n/status", `STOPPED`)
			a.want("DELETE /connectors/n", `^204`)
			a.want(`PUT /connectors/n/config {"connector.class":"idle","topics":"out","consumer.override.group.id":"third"}`, `^201`)
			await.True(t, "the topic of a new connector with the same name", func() bool { return exists("out") })
		})
	}
}

// TestASinkWithoutItsFileTellsNewTopicsFromDeletedOnes starts with a group of which the worker has stored nothing, as after 0.5.
func TestASinkWithoutItsFileTellsNewTopicsFromDeletedOnes(t *testing.T) {
	c, sink := newCluster(t), &idleSink{}
	offsets := filepath.Join(t.TempDir(), "offsets")
	assert.NoError(t, os.Mkdir(offsets+".topics.lock", 0o700)) // Not even root can write the file now.
	config := c.config("offset.storage.file.filename=" + offsets)
	config.Standalone = true
	config.Plugins = []connect.Plugin{{Name: "idle", Sink: func() connect.Sink { return sink }}}
	start := func(topics string) api {
		a := c.launch(config)
		a.want(`PUT /connectors/n/config {"connector.class":"idle","topics":"`+topics+`"}`, `^20[01]`)
		return a
	}
	exists := func(topic string) bool {
		_, err := topics.Describe(t.Context(), c.client, topic, false)
		return err == nil
	}

	var committed kadm.Offsets
	committed.AddOffset("out", 0, 0, -1)
	await.Until(t, "the group", func() (bool, string) {
		err := c.admin().CommitAllOffsets(t.Context(), "connect-n", committed)
		return err == nil, fmt.Sprint(err)
	})

	a := start("out,added")
	await.True(t, "the added topic", func() bool { return exists("added") })
	await.True(t, "the evidence of the added topic", func() bool {
		stored, _ := assert.Must(c.admin().FetchOffsets(t.Context(), "connect-n")).Lookup("out", 0)
		return strings.Contains(stored.Metadata, "added")
	})
	a.stop()
	assert.Must(c.admin().DeleteTopic(t.Context(), "added"))
	await.True(t, "the deletion", func() bool { return !exists("added") })

	for _, later := range []string{"second", "third"} {
		a = start("out,added," + later)
		await.True(t, "the topic "+later, func() bool { return exists(later) })
		a.await("/gregor/status", `waiting for the topic added, which has been deleted`)
		assert.Equal(t, "the deleted topic exists", exists("added"), false)
		a.stop()
	}
}
