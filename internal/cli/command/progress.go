// SPDX-License-Identifier: Apache-2.0

package command

import (
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
)

// ProgressBar returns a progress bar on standard error. It is silent if the size is unknown or small, or
// standard output is not a terminal.
func ProgressBar(e *Env, size int64, what string) *progressbar.ProgressBar {
	f, ok := Unescaped(e.Err).(*os.File)
	if size < 1<<20 || !ok || !e.Terminal {
		return progressbar.DefaultBytesSilent(size, what)
	}
	return progressbar.NewOptions64(size, progressbar.OptionSetWriter(f), progressbar.OptionShowBytes(true),
		progressbar.OptionSetDescription(what), progressbar.OptionClearOnFinish(), progressbar.OptionThrottle(100*time.Millisecond))
}
