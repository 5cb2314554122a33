//go:build race

// SPDX-License-Identifier: Apache-2.0

package program_test

// raceMemoryFactor is how many times as much memory a program needs under the race detector.
const raceMemoryFactor = 10
