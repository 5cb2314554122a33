// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package program_test

func prepareProcess() error { return nil }
