// SPDX-License-Identifier: Apache-2.0

package console

import (
	"os"
	"testing"

	"gregor/internal/testing/await"
)

func TestMain(m *testing.M) {
	await.RaiseParallel()
	os.Exit(m.Run())
}
