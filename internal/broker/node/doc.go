// SPDX-License-Identifier: Apache-2.0

// Package node builds the components of a broker and controller, starts and stops them in order, and
// passes the metadata to them. It contains no logic that a component can have.
//
// A Node consists of parts. Each owns its state and gets what it needs in New; none gets the Node. Those that
// stand alone are the packages below this one. These connect the broker's components:
//
//	server        listeners, connections, and the handler of requests
//	quorumMember  the metadata log and the connections to the controllers
//	controlPlane  this node's controller, and the client of the active one
//	replicaHost   the replicas, and the broker's membership in the cluster
//	coordination  the coordinators of groups, transactions and share state
//	publisher     passes each image on: settings, partitions, the pointer that requests read, coordinators
//
// Node.phases has the order of the start. Listeners are bound early, so that an address in use is reported
// before a log is opened, and other nodes are answered before the cluster is found, while clients wait. The
// comment of Node has the order of the stop.
package node
