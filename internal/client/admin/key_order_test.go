// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"testing"

	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestKeyWaitNote(t *testing.T) {
	shares := []activity.Share{
		{Topic: "a"},
		{Topic: "b", KeyWait: &activity.KeyWait{Records: 90, Behind: 3, Full: true}},
		{Topic: "c", Partition: 2, KeyWait: &activity.KeyWait{Records: 9, Offset: 17, Behind: 8, State: "held", Deliveries: 4}},
	}
	assert.Equal(t, "without waits", KeyWaitNote(shares[:1]), "")
	assert.Equal(t, "with waits", KeyWaitNote(shares), "the order by key holds back at least 99 records; "+
		"offset 17 of c-2 holds back the most (8): a member has it, and it was delivered 4 times; "+
		"so many records wait in b-0 that later records of all keys wait too")
}
