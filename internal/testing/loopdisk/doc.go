// SPDX-License-Identifier: Apache-2.0

// Package loopdisk gives tests with real processes a disk that can stall and lose power. It needs root on Linux.
package loopdisk
