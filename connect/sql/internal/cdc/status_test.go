// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect/tasktest"
	"gregor/internal/testing/assert"
)

func TestOnlyAnObstacleThatLastsNeedsAnAdministrator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task := tasktest.New(t)
		s := &status{task: task}
		needAfter := func(d time.Duration) string {
			time.Sleep(d)
			synctest.Wait()
			return task.Need()
		}

		s.await(statusStart, "a lock")
		assert.Equal(t, "a short wait", needAfter(blockedAfter-time.Second), "")
		s.set(statusStart, "a snapshot")
		assert.Equal(t, "ordinary work", needAfter(2*blockedAfter), "")

		s.await(statusStart, "a lock")
		time.Sleep(blockedAfter / 2)
		s.await(statusStart, "a privilege")
		assert.Equal(t, "two obstacles in a row", needAfter(blockedAfter/2), overdue("a privilege"))
		s.await(statusStart, "a lock")
		assert.Equal(t, "a further obstacle", task.Need(), overdue("a lock"))

		s.need(statusHarm, "UPDATE fails")
		s.await(statusStart, "")
		assert.Equal(t, "another part", task.Need(), "UPDATE fails")
		assert.Equal(t, "the status", task.WaitingFor(), "an administrator, because UPDATE fails")
		s.need(statusHarm, "")
		assert.Equal(t, "the end", needAfter(2*blockedAfter)+task.WaitingFor(), "")
	})
}

func TestWhichAttachedTablesMayBeIgnored(t *testing.T) {
	// The table root has the partition middle, which has the partition leaf.
	pasts := func(middle, leaf partitionPast) []partitionPast {
		middle.OID, middle.Lineage, middle.IsEmpty = 2, []uint32{2, 1}, true
		leaf.OID, leaf.Lineage = 3, []uint32{3, 2, 1}
		return []partitionPast{middle, leaf}
	}
	created, attached := partitionPast{BeganAsPartition: true}, partitionPast{}
	root := table{OID: 1, Schema: "s", Name: "root", Listed: true, Streamed: true, captured: true}
	leaf := table{OID: 3, Schema: "s", Name: "leaf", Streamed: true, captured: true}
	listed, leftOut := leaf, leaf
	listed.Listed, leftOut.captured = true, false

	for name, c := range map[string]struct {
		sent  table
		pasts []partitionPast
		added []uint32
		want  string
	}{
		"a filled table":             {leaf, pasts(created, attached), []uint32{3}, "s.leaf"},
		"through its root":           {root, pasts(created, attached), []uint32{3}, "s.root"},
		"below an attached table":    {leaf, pasts(attached, created), []uint32{2}, "s.leaf"},
		"a truncated table":          {leaf, pasts(created, partitionPast{IsEmpty: true, HasNewFile: true}), []uint32{3}, "s.leaf"},
		"an empty table":             {leaf, pasts(created, partitionPast{IsEmpty: true}), []uint32{3}, ""},
		"created below an older one": {leaf, pasts(attached, created), []uint32{3}, ""},
		"published by its own name":  {listed, pasts(created, attached), []uint32{3}, ""},
		"off the lists":              {leftOut, pasts(created, attached), []uint32{3}, ""},
	} {
		assert.Equal(t, name, strings.Join(ignoredTables([]table{c.sent}, c.pasts, c.added), " "), c.want)
	}
}
