// SPDX-License-Identifier: Apache-2.0

// Package node builds the components of a broker and controller, starts and stops them in
// order, and passes the metadata to them. It contains no logic that a component can have.
//
// Starting (each phase is a method of Node, in this order):
//
//	bind     listeners are bound, but accept no connections yet: an address that
//	         is in use is reported before any file is opened
//	admin    metrics and health over HTTP
//	dirs     log directories are locked, formatted or checked
//	server   other nodes are answered; clients wait (startupHandler)
//	cluster  the cluster is found or created
//	control  the metadata log is read, and the quorum started
//	register the broker registers with the controller
//	serve    clients are served, and the broker is unfenced
//
// Stopping is in reverse order.
//
// One goroutine (the quorum's publisher) passes each new image to the components in this order:
// settings, partitions, the pointer that requests read, coordinators.
package node
