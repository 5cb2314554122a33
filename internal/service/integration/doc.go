// SPDX-License-Identifier: Apache-2.0

// Package integration has the tests of the gateway, the registry and Connect's offsets that need a broker and no
// private names. They share one test program, because linking a broker takes seconds.
package integration
