//go:build !unix

// SPDX-License-Identifier: Apache-2.0

package takeover

import "gregor/internal/base/vfs"

func giveToKafkasUser(vfs.FS, string) {}
