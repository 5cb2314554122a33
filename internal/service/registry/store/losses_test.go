// SPDX-License-Identifier: Apache-2.0

package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/broker/brokertest"
	"gregor/internal/config"
	"gregor/internal/schema"
	"gregor/internal/service/registry/subjects"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// idOf registers a primitive type under its own name.
func idOf(t *testing.T, s *Store, primitive string) (id int, _ error) {
	err := s.Write(t.Context(), func(state *subjects.State) ([]subjects.Record, error) {
		request := subjects.Request{Content: subjects.Content{Source: schema.Source{Text: `"` + primitive + `"`}}}
		v, records, err := state.Register(subjects.Name{Subject: primitive}, request)
		if err == nil {
			id = v.ID
		}
		return records, err
	})
	return id, err
}

// withTwoSchemas also returns the folder of the topic.
func withTwoSchemas(t *testing.T) (b *brokertest.Broker, s *Store, folder string) {
	b = brokertest.Start(t, brokertest.OnDisk(t))
	s = open(t, b, "http://a.invalid:1", true)
	assert.Must(idOf(t, s, "int"))
	assert.Must(idOf(t, s, "long"))
	for _, logs := range assert.Must(kadm.NewClient(s.client).DescribeAllLogDirs(t.Context(), nil)) {
		folder = filepath.Join(logs.Sorted()[0].Dir, DefaultTopic+"-0")
	}
	return b, s, folder
}

func moveAway(t *testing.T, b *brokertest.Broker, folder string) (moved string) {
	moved = filepath.Join(t.TempDir(), "moved")
	b.Stop()
	assert.NoError(t, os.Rename(folder, moved))
	b.Restart()
	return moved
}

// expectRefusal tolerates the errors of a broker that has just started, but no id.
func expectRefusal(t *testing.T, s *Store) {
	t.Helper()
	assert.NoError(t, await.Success(time.Minute, func() error {
		id, err := idOf(t, s, "string")
		if err == nil {
			t.Fatalf("a new schema gets the id %d after the loss, want a refusal", id)
		}
		if !strings.Contains(err.Error(), "_schemas has lost the offsets 0 to 5") {
			return err
		}
		return nil
	}))
}

func acceptLoss(t *testing.T, s *Store) {
	accept := []kadm.AlterConfig{{Name: config.TopicAcceptedLosses, Value: new("0:0-5")}}
	assert.NoError(t, assert.Must(kadm.NewClient(s.client).AlterTopicConfigs(t.Context(), accept, DefaultTopic))[0].Err)
}

// afterLostFolder registers two schemas, moves the folder of the topic away, and returns a new store that refuses a third schema.
func afterLostFolder(t *testing.T) (b *brokertest.Broker, s *Store, folder, moved string) {
	b, first, folder := withTwoSchemas(t)
	first.Close()
	moved = moveAway(t, b, folder)
	s = open(t, b, "http://a.invalid:1", true)
	expectRefusal(t, s)
	return b, s, folder, moved
}

func TestARegistryThatOutlivesTheLossKeepsItsSchemasAndAssignsNoID(t *testing.T) {
	t.Parallel()
	b, s, folder := withTwoSchemas(t)
	moveAway(t, b, folder)
	expectRefusal(t, s)
	assert.Equal(t, "the id of a known schema", awaitID(t, s, "long"), 2)

	acceptLoss(t, s)
	assert.Equal(t, "the id after those that the registry knows", awaitID(t, s, "string"), 3)
}

func TestIDsContinueAboveTheLostOffsetsOnceTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	_, s, _, _ := afterLostFolder(t)
	acceptLoss(t, s)
	assert.Equal(t, "the next id", awaitID(t, s, "string"), 7)
}

func TestARunningRegistryReadsTheFilesThatArePutBack(t *testing.T) {
	t.Parallel()
	b, s, folder, moved := afterLostFolder(t)
	b.Stop()
	const segment = "00000000000000000000.log"
	assert.NoError(t, os.Rename(filepath.Join(moved, segment), filepath.Join(folder, segment)))
	b.Restart()

	assert.Equal(t, "the next id", awaitID(t, s, "string"), 3)
	expectSubjects(t, "after the repair", s.Reader, "int", "long", "string")
}

func awaitID(t *testing.T, s *Store, primitive string) (id int) {
	t.Helper()
	assert.NoError(t, await.Success(time.Minute, func() (err error) {
		id, err = idOf(t, s, primitive)
		return err
	}))
	return id
}
