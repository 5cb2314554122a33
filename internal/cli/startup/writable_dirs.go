// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package startup

// UseWritableDirs has nothing to do, because the container image exists only for Linux.
func UseWritableDirs() {}
