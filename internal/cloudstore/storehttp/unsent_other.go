// SPDX-License-Identifier: Apache-2.0

//go:build !linux && !darwin

package storehttp

import "syscall"

func limitUnsent(string, string, syscall.RawConn) error { return nil }
