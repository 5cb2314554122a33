// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

func TestElectLeaders(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2) // wide is led by 2, its first replica is 1
	ask := func(img *meta.Image, kind int8, topics ...kmsg.ElectLeadersRequestTopic) (*meta.Image, []string) {
		req := kmsg.NewPtrElectLeadersRequest()
		req.ElectionType, req.Topics = kind, topics
		records, resp, err := ElectLeaders(img, req, env())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, rt := range resp.Topics {
			for _, p := range rt.Partitions {
				got = append(got, fmt.Sprintf("%s-%d %d", rt.Topic, p.Partition, p.ErrorCode))
			}
		}
		return with(t, img, records...), got
	}
	of := func(name string, ps ...int32) kmsg.ElectLeadersRequestTopic {
		return kmsg.ElectLeadersRequestTopic{Topic: name, Partitions: ps}
	}
	next, got := ask(img, 0)
	if p := next.Partition("wide", 0); fmt.Sprint(got) != "[wide-0 0]" || p.Leader != 1 ||
		p.LeaderEpoch != 5 || p.PartitionEpoch != 9 || len(p.ISR) != 2 {
		t.Errorf("preferred: %v %+v", got, p)
	}
	if _, got := ask(img, 0, of("old", 0, 7), of("none", 0), of("wide", 0, 0)); fmt.Sprint(got) != "[old-0 84 old-7 3 none-0 3 wide-0 0]" {
		t.Errorf("named: %v", got)
	}
	down := with(t, img, fence(img, 1))
	if _, got := ask(down, 0, of("wide", 0)); fmt.Sprint(got) != "[wide-0 80]" {
		t.Errorf("the preferred one is fenced: %v", got)
	}
	// Nobody of the ISR is alive: only an unclean election helps.
	p := *img.Partition("wide", 0)
	p.ISR, p.Leader = []int32{1}, meta.NoLeader
	lost := with(t, down, meta.PartitionRecord{Topic: img.Topic("wide").ID, Index: 0, Partition: p})
	if _, got := ask(lost, 0, of("wide", 0)); fmt.Sprint(got) != "[wide-0 80]" {
		t.Errorf("preferred without ISR: %v", got)
	}
	next, got = ask(lost, 1, of("wide", 0), of("old", 0))
	if p := next.Partition("wide", 0); fmt.Sprint(got) != "[wide-0 0 old-0 84]" ||
		p.Leader != 2 || !p.Recovering || !slices.Equal(p.ISR, []int32{2}) {
		t.Errorf("unclean: %v %+v", got, p)
	}
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = 5
	if _, _, err := ElectLeaders(img, req, env()); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("unknown type: %v", err)
	}
}

func TestRaiseLeaderEpochs(t *testing.T) {
	t.Parallel()
	img := cluster(t, 2)
	wide, old := img.Topic("wide").ID, img.Topic("old").ID
	records, err := RaiseLeaderEpochs(img, 2, 11, []PartitionAtEpoch{
		{wide, 0, 4}, {wide, 0, 4}, {wide, 0, 3}, {old, 0, 0}, {meta.UUID{9}, 0, 0}, {wide, 8, 0},
	})
	if err != nil {
		t.Fatal(err)
	}
	p := with(t, img, records...).Partition("wide", 0)
	if len(records) != 1 || p.LeaderEpoch != 5 || p.Leader != 2 || p.PartitionEpoch != 9 {
		t.Errorf("%d records, %+v", len(records), p)
	}
	if _, err := RaiseLeaderEpochs(img, 2, 10, nil); !errors.Is(err, kerr.StaleBrokerEpoch) {
		t.Errorf("stale: %v", err)
	}
}
