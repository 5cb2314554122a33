// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import "os"

// The commands that tests run must not use the profiles of the person who runs them.
var _ = os.Setenv("KAFKA_PROFILE_DIR", "")
