// SPDX-License-Identifier: Apache-2.0

package await

import (
	"flag"
	"runtime"
	"strconv"
)

// RaiseParallel lets at least four parallel tests run at a time. TestMain calls it in a package whose tests mostly wait, because
// the default of one test for each processor leaves a small machine idle. The flag -parallel is parsed later, and overrides it.
func RaiseParallel() {
	if err := flag.Set("test.parallel", strconv.Itoa(max(4, runtime.GOMAXPROCS(0)))); err != nil {
		panic(err)
	}
}
