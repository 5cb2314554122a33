// SPDX-License-Identifier: Apache-2.0

// Package stats summarises the rounds of a benchmark.
package stats

import "slices"

// Median returns the middle value, or the mean of the two in the middle. It returns 0 if there are no values.
func Median(values []float64) float64 {
	n := len(values)
	if n == 0 {
		return 0
	}

	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// Percentile returns the value that has the given percentage of the values below it. There must be a value.
func Percentile(values []float64, percent int) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[min(len(sorted)*percent/100, len(sorted)-1)]
}
