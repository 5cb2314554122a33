// SPDX-License-Identifier: Apache-2.0

// Package capped runs real `gregor server` processes with all services under a memory limit. The suite capped runs it.
//
// TestAtSize takes one node through each row of a table. TestLevelsOff runs three nodes under load, churn and faults.
// TestBesidePeers serves healthy clients beside slow, stalled and idle peers, and TestCompareBesidePeers compares their latency with
// that of an earlier release.
//
//	GREGOR=$PWD/bin/gregor go test -tags cluster -v -timeout 1h -run AtSize/compaction ./test/capped
//	GREGOR=$PWD/bin/gregor DURATION=1h go test -tags cluster -v -timeout 2h -run LevelsOff ./test/capped
//	GREGOR=$PWD/bin/gregor GREGOR_BASELINE=/path/to/release go test -tags cluster -v -timeout 1h -run Compare ./test/capped
//
// A node runs in a memory cgroup below that of the test, and has to find its limit there. Where no group can be made, or with
// CGROUP=none, it gets gregor.memory.bytes, and its peak resident size must stay within that. With -artifacts, the heap profiles
// and the nodes' logs are kept. SCALE=0.1 makes every row smaller, for work on the test itself.
package capped
