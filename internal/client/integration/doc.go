// SPDX-License-Identifier: Apache-2.0

// Package integration has the tests of client and the packages below it that need a broker and no private names.
// They share one test program, because linking a broker takes seconds.
package integration
