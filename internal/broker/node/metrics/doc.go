// SPDX-License-Identifier: Apache-2.0

// Package metrics counts what a node does and shows it to Prometheus under
// the names that dashboards for Kafka expect: those that jmx_exporter gives
// Kafka's MBeans with Strimzi's rules, and kafka_exporter's for consumer lag.
//
// There are two kinds of metrics. Events are counted when they happen, in atomics without a
// lock or an allocation (Request, Produced, Fetched). States (partitions, offsets, lag, the
// controller's counts) are read when Prometheus scrapes, through the functions of Sources.
//
// All series come from one collector over one table of names (catalogue), from
// which docs/reference/metrics.md is printed too.
//
// The number of partitions and topics with their own series is limited. The others are included
// in the sums, and gregor_metrics_partitions_left_out is the number of partitions left out.
//
// Concurrency: counters are atomic; the map of topics is published immutable
// and replaced under a leaf mutex; Collect may run beside everything.
package metrics

//go:generate go run ../../../cli/gendocs metrics ../../../../docs/reference
