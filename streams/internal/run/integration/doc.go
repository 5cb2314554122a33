// SPDX-License-Identifier: Apache-2.0

// Package integration tests package run with whole applications and a broker. Beside the inner
// tests of run, these tests would make Go compile package streams a second time.
package integration
