// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

// This file has the rows that show that reads by key hold up no other client, and no ordinary look-up.
// TestCompareBesidePeers leaves them out, because its baseline cannot read by key.

var keyedTopic = topicPlan{name: "keyed", partitions: 1, replicas: []int32{1}, keys: "indexed"}

const (
	// Each record of costlyKey is tiny, and shares its batch with 3 MB of compressed bytes. largeKey fills every page.
	costlyKey, largeKey, ordinaryKey = "costly", "large", "ordinary"
	eventsOfKey                      = 20
)

func keyRows() []peerRow {
	lookUps := peerKind{name: "look-ups", count: map[manner]int{busy: 100, slow: 100, stalled: 100}, peer: crowdKeyReader}
	lookUps.healthy = healthyKeyReader
	kinds, clients := []peerKind{lookUps}, append(peerKinds(), lookUps)
	return []peerRow{
		{name: "busy-look-ups", kinds: kinds, manners: []manner{busy}, scene: newKeyedScene, clients: clients},
		{name: "slow-or-stalled-look-ups", kinds: kinds, manners: []manner{slow, stalled}, scene: newKeyedScene, clients: clients},
	}
}

func newKeyedScene(t *testing.T, program string) *scene {
	s := newScene(t, program)
	c := assert.Must(dial(s.leader.broker))
	defer c.Close()
	s.create(c, keyedTopic)

	costly := batch.NewBuilder(batch.Gzip)
	costly.Append(now(), nil, make([]byte, 3_000_000))
	costly.Append(now(), []byte(costlyKey), nil)
	batches := [][]byte{
		assert.Must(costly.Bytes()),
		batchOf(batch.None, now(), []byte(largeKey), make([]byte, 80_000)),
		batchOf(batch.None, now(), []byte(ordinaryKey), make([]byte, 200)),
	}
	for range eventsOfKey {
		for _, b := range batches {
			assert.Must(c.produce(keyedTopic.name, 0, b))
		}
	}
	s.leader.until("the index", func() error { return s.lookUp(c) })
	return s
}

func (s *scene) fetchKey(key string) *kmsg.FetchRequest {
	req := s.fetchAll(keyedTopic, 0)
	extension.KeyQuery{Key: []byte(key), Before: extension.ToEnd}.Set(&req.Topics[0].Partitions[0].UnknownTags)
	return req
}

func crowdKeyReader(ctx context.Context, s *scene, m manner, _ int) {
	key := largeKey
	if m == busy {
		key = costlyKey
	}
	s.readResponses(ctx, m, s.fetchKey(key))
}

func healthyKeyReader(ctx context.Context, s *scene) (operation, error) {
	return s.overOneConnection(ctx, s.lookUp)
}

// lookUp requires the whole history of ordinaryKey in one response.
func (s *scene) lookUp(c conn) error {
	resp, err := ask[*kmsg.FetchResponse](c, s.fetchKey(ordinaryKey))
	if err != nil {
		return err
	}
	got := resp.Topics[0].Partitions[0]
	page, _, err := extension.FindKeyPage(&got.UnknownTags)
	if !page.Done || len(got.RecordBatches) < eventsOfKey*200 {
		return errors.Join(err, kerr.ErrorForCode(got.ErrorCode), fmt.Errorf("got %d bytes and the page %+v", len(got.RecordBatches), page))
	}
	return nil
}
