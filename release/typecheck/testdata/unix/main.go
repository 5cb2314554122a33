// SPDX-License-Identifier: Apache-2.0

package main

import "syscall"

func main() { _ = syscall.SIGSTOP }
