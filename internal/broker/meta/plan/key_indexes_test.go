// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

// indexing has a letter for what each broker reports of t-0: incomplete, stalling, confirmed, gaps, a full list, or nothing.
func indexing(letters string) Env {
	env, replica := reporting(), []IndexedReplica{{Topic: meta.UUID{15: 9}}}
	for i, letter := range letters {
		v := env.Vitals[int32(i+1)]
		switch letter {
		case 'i':
			v.KeyIndexes.Incomplete = replica
		case 's':
			v.KeyIndexes.Incomplete, v.KeyIndexes.Stalling = replica, replica
		case 'c':
			v.KeyIndexes.Confirmed = replica
		case 'g':
			v.Incomplete = []IncompleteReplica{{Topic: replica[0].Topic}}
		case 'f':
			v.KeyIndexes.Incomplete = make([]IndexedReplica, MaxIncomplete)
		}
	}
	return env
}

func conditionalOn(t *testing.T, isr ...int32) *meta.Image {
	return with(t, onThreeBrokers(t, 2, isr...), settingOfT(config.TopicKeys, "conditional"))
}

func TestAReplicaWithoutAKeyIndexIsElectedLate(t *testing.T) {
	t.Parallel()
	img := conditionalOn(t, 1, 2, 3)
	for reports, want := range map[string]int32{"---": 2, "-i-": 3, "-f-": 3, "-ii": 2, "-gi": 3} {
		s, p := &partitionChange{img: img, env: new(indexing(reports)), out: map[int32]bool{1: true}}, img.Partition("t", 0)
		next, _ := s.decide(img.Topic("t"), 0, p, *p, online)
		assert.Equal(t, reports+": the successor of broker 1", next.Leader, want)
	}
}

func TestALeaderThatStallsConditionsHandsOver(t *testing.T) {
	t.Parallel()
	for reports, want := range map[string]string{"i--": "1", "s--": "2", "si-": "3", "sii": "1", "sgf": "1"} {
		assert.Equal(t, reports, settled(t, conditionalOn(t, 1, 2, 3), indexing(reports)), want+" leads [1 2 3]")
	}
}

func TestAReassignmentWaitsForKeyIndexes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, reports string
		img           *meta.Image
		waits         bool
	}{
		{"confirmed", "cc-", conditionalOn(t, 1, 2, 3), false},
		{"incomplete", "ci-", conditionalOn(t, 1, 2, 3), true},
		{"not reported yet", "c--", conditionalOn(t, 1, 2, 3), true},
		{"the removed replica has no index either", "cii", conditionalOn(t, 1, 2, 3), false},
		{"the removed replica is out of sync", "ci-", conditionalOn(t, 1, 2), false},
		{"another topic", "ff-", onThreeBrokers(t, 2, 1, 2, 3), false},
	} {
		records, _ := AlterReassignments(c.img, reassignRequest("t", 0, []int32{1, 2}), indexing(c.reports))
		img := with(t, c.img, records...)
		assert.Equal(t, c.name+": broker 3 has its replica", img.Partition("t", 0).HasReplica(3), c.waits)

		records, _ = FinishReassignments(img, 10, indexing("cc-"))
		assert.Equal(t, c.name+": replicas in the end", with(t, img, records...).Partition("t", 0).Replicas, []int32{1, 2})
	}
}
