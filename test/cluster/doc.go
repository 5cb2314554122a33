// SPDX-License-Identifier: Apache-2.0

// Package cluster is a test with three and five real `gregor server` processes, each in a network
// namespace with its own address, under load, while processes are killed and stopped, links are cut
// and disks fill up. internal/testing/sim/history checks what clients have seen; afterwards the replicas on
// the disks must be equal. TestProduction gives a cluster with all features partial failures, and checks that
// clients are served or operators are told. TestProcedures runs the procedures of the guide from its pages.
// TestAllButOne, which only the long form runs, cuts the power of all brokers while one disk stalls.
// TestYears, which the suite years runs, takes the cluster of TestProduction through two simulated years.
//
//	make cluster                 all of it, as CI runs it; needs root on Linux
//	make cluster RUN=Flipped     one of them
//	make failover                how long clients wait, as a table
//
// It depends only on processes, sockets and files, not on a node's packages.
package cluster
