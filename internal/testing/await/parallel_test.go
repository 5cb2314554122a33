// SPDX-License-Identifier: Apache-2.0

package await

import (
	"flag"
	"runtime"
	"testing"
)

func TestRaiseParallel(t *testing.T) {
	parallel := flag.Lookup("test.parallel").Value
	before := parallel.String()
	defer func() { _ = parallel.Set(before) }()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))

	for processors, want := range map[int]string{2: "4", 16: "16"} {
		runtime.GOMAXPROCS(processors)
		RaiseParallel()
		if got := parallel.String(); got != want {
			t.Errorf("%s tests run at a time on %d processors, want %s", got, processors, want)
		}
	}
}
