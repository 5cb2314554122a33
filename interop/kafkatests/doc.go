// SPDX-License-Identifier: Apache-2.0

// Package kafkatests runs Apache Kafka's own integration tests against Gregor, from the test jars that Kafka publishes.
//
// The classes in java start Gregor in the place of Kafka's server, run the tests, and write their results. This package judges
// the results by two files: classes.txt says which tests must run, and expected-failures.txt says which of them fail, and why.
package kafkatests
