// SPDX-License-Identifier: Apache-2.0

// Package interop holds the suites that run other projects' clients and Kafka's own tools against Gregor, one
// package for each; see README.md. Their tests have the build tag interop and are started by ./run, which
// installs the clients.
package interop
