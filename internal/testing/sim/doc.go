// SPDX-License-Identifier: Apache-2.0

// Package sim runs whole clusters in one synctest bubble: real nodes and real
// franz-go clients, disks and a network in memory, faked time, and a nemesis that
// injects faults. Checkers observe the nodes while they run, and check what the clients
// saw.
//
//	SEEDS=1000 make sim            more seeds
//	SEED=17 make sim               the faults of seed 17 again
//
// The seed determines the settings, the faults, their times, the network's delays and losses, and
// what a power cut leaves on a disk. It does not determine the order in which goroutines
// run, so a failure may need several runs of its seed to occur again. A failing test prints
// the faults with their times and the last lines of the nodes' logs. Code that must be
// replayed exactly is tested step by step in the packages that only decide.
//
// The invariants, each in the file of its checker:
//
//	package logmodel      every response to the workload of package logload (model.go)
//	package history       what clients saw, with and without transactions
//	check_watermarks.go   the high watermark
//	check_logs.go         replicas have the same batches, offsets have no gaps
//	check_producers.go    epochs of producers and coordinators
//	check_coordinators.go the states in the transaction log
//	check_leaders.go      one leader for each epoch
//	check_images.go       one metadata image for each version
//	disk_use.go           the space that files take
//
// The build tag synctests replaces franz-go's mutexes with channels, because the clock of a
// synctest bubble stops while a goroutine waits for a sync.Mutex.
//
// Only the goroutine of the test uses a machine. The recorder and the checkers are called by
// many goroutines and have mutexes, which are leaves.
package sim
