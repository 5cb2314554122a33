// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"regexp"
	"strconv"

	"gregor/bench/kafka/report"
)

var (
	producerTotal = regexp.MustCompile(
		`(?m)^(\d+) records sent, ([\d.]+) records/sec .* (\d+) ms 50th, \d+ ms 95th, (\d+) ms 99th, (\d+) ms 99\.9th\.$`)
	steadyState = regexp.MustCompile(
		`(?m)^\d+ steady state records sent, .* (\d+) ms 50th, \d+ ms 95th, (\d+) ms 99th, (\d+) ms 99\.9th\.$`)
	// The columns are start, end, MB, MB/s, records, records/s, milliseconds of joining and of fetching, and two rates.
	consumerTotal = regexp.MustCompile(`(?m)^\d{4}-[^,]+, [^,]+, [^,]+, [^,]+, (\d+), [^,]+, (\d+), (\d+), [^,]+, [^,\n]+$`)
	meanLatency   = regexp.MustCompile(`(?m)^Avg latency: ([\d.]+) ms$`)
	timingsTotal  = regexp.MustCompile(
		`(?m)^(\d+) records timed, ([\d.]+) records/sec, ([\d.]+) ms 50th, ([\d.]+) ms 99th, ([\d.]+) ms 99\.9th\.$`)
)

// resultLines returns the numbers in each line that matches, and fails unless there are so many lines.
func resultLines(pattern *regexp.Regexp, output string, want int) ([][]float64, error) {
	matches := pattern.FindAllStringSubmatch(output, -1)
	if len(matches) != want {
		return nil, fmt.Errorf("the tools have printed %d results, not %d\n%s", len(matches), want, output[:min(len(output), 4000)])
	}
	lines := make([][]float64, want)
	for i, match := range matches {
		for _, text := range match[1:] {
			value, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return nil, err
			}
			lines[i] = append(lines[i], value)
		}
	}
	return lines, nil
}

// parseProducers returns the longest time and the highest percentiles of several instances. The tool ends with status 0
// even if records have failed, but it counts only the acknowledged ones.
func parseProducers(output string, instances, each int) (report.Load, error) {
	lines, err := resultLines(producerTotal, output, instances)
	if err != nil {
		return report.Load{}, err
	}
	var highest report.Percentiles
	load := report.Load{Records: instances * each, Latency: &highest}
	for _, line := range lines {
		if int(line[0]) != each {
			return report.Load{}, fmt.Errorf("%.0f of %d records were acknowledged\n%s", line[0], each, output[:min(len(output), 4000)])
		}
		load.Seconds = max(load.Seconds, line[0]/line[1])
		highest.P50 = max(highest.P50, line[2])
		highest.P99 = max(highest.P99, line[3])
		highest.P999 = max(highest.P999, line[4])
	}
	return load, nil
}

// parseSteadyState returns the percentiles of one producer without its --warmup-records.
func parseSteadyState(output string) (*report.Percentiles, error) {
	lines, err := resultLines(steadyState, output, 1)
	if err != nil {
		return nil, err
	}
	return &report.Percentiles{P50: lines[0][0], P99: lines[0][1], P999: lines[0][2]}, nil
}

// consumerTimes are in seconds.
type consumerTimes struct {
	joining, fetching float64
}

func (c consumerTimes) total() float64 { return c.joining + c.fetching }

// parseConsumers returns the times of the slowest instance. Each must have read between least and most records.
func parseConsumers(output string, instances, least, most int) (consumerTimes, error) {
	lines, err := resultLines(consumerTotal, output, instances)
	if err != nil {
		return consumerTimes{}, err
	}

	var slowest consumerTimes
	for _, line := range lines {
		if read := int(line[0]); read < least || read > most {
			return consumerTimes{}, fmt.Errorf("a consumer has read %d records, not %d", read, least)
		}
		if times := (consumerTimes{joining: line[1] / 1e3, fetching: line[2] / 1e3}); times.total() > slowest.total() {
			slowest = times
		}
	}
	return slowest, nil
}

// parseRoundTrips needs no count from the tool, which fails as soon as a record does not arrive.
func parseRoundTrips(output string, records int) (report.Load, error) {
	lines, err := resultLines(meanLatency, output, 1)
	if err != nil {
		return report.Load{}, err
	}
	return report.Load{Records: records, Seconds: float64(records) * lines[0][0] / 1e3}, nil
}

// parseTimings reads the output of java/Timings.java.
func parseTimings(output string) (report.Load, error) {
	lines, err := resultLines(timingsTotal, output, 1)
	if err != nil {
		return report.Load{}, err
	}
	line := lines[0]
	latency := report.Percentiles{P50: line[2], P99: line[3], P999: line[4]}
	return report.Load{Records: int(line[0]), Seconds: line[0] / line[1], Latency: &latency}, nil
}
