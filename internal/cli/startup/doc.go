// SPDX-License-Identifier: Apache-2.0

// Package startup changes the process's command line and environment before a command runs. Only
// the program's main function calls it. It is a package of its own, so that its tests do not link
// the whole program.
package startup
