// SPDX-License-Identifier: Apache-2.0

// Package java reads command lines and prints values as Kafka's tools, which are written in Java, do.
//
// Options behaves as the library joptsimple, and Arguments as argparse4j; each of Kafka's tools uses one
// of the two. They are not built on a Go library, because scripts rely on what no such library does in
// the same way: long names after a single dash, optional arguments, values that begin with a dash,
// abbreviated names, and the wording, stream and exit status of each complaint.
//
// The rest of the package formats numbers, dates, ids, JSON and exceptions, and orders results as
// Java's hash maps do, so that the output can be compared with Kafka's line by line.
package java
