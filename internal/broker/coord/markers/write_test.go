// SPDX-License-Identifier: Apache-2.0

package markers

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/protocol/batch"
)

type markedPartition struct {
	marker  batch.View
	version int16
	awaited [2]int64
	refusal error
	outcome error
}

func (p *markedPartition) AppendMarker(marker []byte, version int16) (int64, int32, error) {
	p.marker, p.version = batch.View(marker), version
	return 8, 3, p.refusal
}

func (p *markedPartition) Wait(_ context.Context, upTo int64, epoch int32) error {
	p.awaited = [2]int64{upTo, int64(epoch)}
	return p.outcome
}

// Each partition answers for itself: when its marker is committed, or why not.
// Markers for groups go to their coordinators.
func TestWriter(t *testing.T) {
	t.Parallel()
	parts := []*markedPartition{{}, {refusal: kerr.InvalidProducerEpoch}, {outcome: kerr.NotLeaderForPartition}}
	groups := []error{nil, kerr.CoordinatorLoadInProgress, context.DeadlineExceeded, kerr.TransactionCoordinatorFenced}
	want := coord.Marker{Producer: coord.Producer{ID: 7, Epoch: 2}, Commit: true, CoordinatorEpoch: 5, TxnVersion: 2}
	w := Writer{
		Find: func(_ string, index int32) (Partition, error) {
			if int(index) == len(parts) {
				return nil, kerr.UnknownTopicOrPartition
			}
			return parts[index], nil
		},
		GroupsTopic: "groups",
		Group: func(_ context.Context, partition int32, m coord.Marker) error {
			if m != want {
				t.Errorf("a group coordinator gets %+v, want %+v", m, want)
			}
			return groups[partition]
		},
		Timeout: time.Minute,
	}
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Version = 2
	req.Markers = []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: 7, ProducerEpoch: 2, Committed: true, CoordinatorEpoch: 5, TransactionVersion: 2,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{
			{Topic: "orders", Partitions: []int32{0, 1, 2, 3}}, {Topic: "groups", Partitions: []int32{0, 1, 2, 3}},
		},
	}}
	resp := w.Write(t.Context(), req)
	var codes []int16
	for _, topic := range resp.Markers[0].Topics {
		for _, p := range topic.Partitions {
			codes = append(codes, p.ErrorCode)
		}
	}
	if expected := []int16{
		0, kerr.InvalidProducerEpoch.Code, kerr.NotLeaderForPartition.Code, kerr.UnknownTopicOrPartition.Code,
		0, kerr.NotLeaderForPartition.Code, kerr.RequestTimedOut.Code, kerr.TransactionCoordinatorFenced.Code,
	}; !slices.Equal(codes, expected) {
		t.Errorf("codes %v, want %v", codes, expected)
	}
	p := parts[0]
	end, ok, err := p.marker.Control()
	if err != nil || !ok || end.Type != batch.Commit || end.CoordinatorEpoch != 5 {
		t.Errorf("marker %+v, %t, %v", end, ok, err)
	}
	if p.marker.ProducerID() != 7 || p.version != 2 || p.awaited != [2]int64{8, 3} {
		t.Errorf("marker of producer %d, version %d, awaited %v", p.marker.ProducerID(), p.version, p.awaited)
	}
}
