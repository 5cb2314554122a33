// SPDX-License-Identifier: Apache-2.0

package config

// The services define their properties in their own packages, with the ranges of this file.

// AtLeast allows the numbers from least upward.
func AtLeast(least int) Valid { return atLeast(float64(least)) }

// OneOf allows the words, in upper or lower case.
func OneOf(words ...string) Valid { return oneOfFold(words...) }
