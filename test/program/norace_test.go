//go:build !race

// SPDX-License-Identifier: Apache-2.0

package program_test

// raceMemoryFactor is 1 without the race detector.
const raceMemoryFactor = 1
