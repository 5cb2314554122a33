// SPDX-License-Identifier: Apache-2.0

// Package program has the tests of the whole program: kills, damaged files, full disks, misbehaving clients,
// secrets in its output, and the data and programs of earlier releases.
package program
