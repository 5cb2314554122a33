// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestFateOfAReplicaInAMissingDirectory(t *testing.T) {
	t.Parallel()
	situations := []situation{{self: 1}, {self: 1, lacksDisk: true}, {self: 1, allowsUnclean: true}, {1, true, true}}
	for _, c := range []struct {
		name   string
		leader int32
		isr    []int32
		want   []fate // for each of the situations
	}{
		{"another broker leads without it", 2, []int32{2}, []fate{getsLog, awaitsRoom, getsLog, awaitsRoom}},
		{"it is still in sync", 2, []int32{2, 1}, []fate{awaitsDirectory, awaitsDirectory, getsLog, awaitsRoom}},
		{"it still leads others", 1, []int32{1, 2}, []fate{awaitsDirectory, awaitsDirectory, getsLog, awaitsRoom}},
		{"it still leads alone", 1, []int32{1}, []fate{awaitsDirectory, awaitsDirectory, getsLog, getsLog}},
		{"no broker leads", meta.NoLeader, nil, []fate{awaitsDirectory, awaitsDirectory, getsLog, getsLog}},
	} {
		var got []fate
		for _, s := range situations {
			got = append(got, s.fate(&meta.Partition{Replicas: []int32{1, 2}, Leader: c.leader, ISR: c.isr}))
		}
		assert.Equal(t, c.name, got, c.want)
	}
}
