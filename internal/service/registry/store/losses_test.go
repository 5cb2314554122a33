// SPDX-License-Identifier: Apache-2.0

package store

import (
	"fmt"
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

// afterLostFolder registers two schemas, moves the folder of the topic away, and returns a new store that refuses a third schema.
func afterLostFolder(t *testing.T) (b *brokertest.Broker, s *Store, folder, moved string) {
	b = brokertest.Start(t, brokertest.OnDisk(t))
	first := open(t, b, "http://a.invalid:1", true)
	assert.Must(idOf(t, first, "int"))
	assert.Must(idOf(t, first, "long"))
	for _, logs := range assert.Must(kadm.NewClient(first.client).DescribeAllLogDirs(t.Context(), nil)) {
		folder, moved = filepath.Join(logs.Sorted()[0].Dir, DefaultTopic+"-0"), filepath.Join(t.TempDir(), "moved")
	}
	first.Close()

	b.Stop()
	assert.NoError(t, os.Rename(folder, moved))
	b.Restart()
	s = open(t, b, "http://a.invalid:1", true)
	_, err := idOf(t, s, "string")
	if !strings.Contains(fmt.Sprint(err), "_schemas has lost the offsets 0 to 5") {
		t.Fatalf("a new schema after the loss: error %v, want a refusal that names the lost offsets", err)
	}
	return b, s, folder, moved
}

func TestIDsContinueAboveTheLostOffsetsOnceTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	_, s, _, _ := afterLostFolder(t)
	accept := []kadm.AlterConfig{{Name: config.TopicAcceptedLosses, Value: new("0:0-5")}}
	assert.NoError(t, assert.Must(kadm.NewClient(s.client).AlterTopicConfigs(t.Context(), accept, DefaultTopic))[0].Err)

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
