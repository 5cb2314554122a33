// SPDX-License-Identifier: Apache-2.0

// Package integration has the tests of bounded that need a broker. The test broker imports bounded, so beside
// the tests of private names they would have Go compile each package in between a second time.
package integration
