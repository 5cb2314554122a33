// SPDX-License-Identifier: Apache-2.0

package verbs

import (
	"fmt"
	"os"
	"time"
)

// Lock creates a folder for each partition in the folder of the argument "locks", if that is given. It ends the program if another
// member still has one of the partitions.
func (a Args) Lock(partitions []int32) {
	if a["locks"] == "" {
		return
	}
	for _, p := range partitions {
		Must(os.Mkdir(fmt.Sprint(a["locks"], "/", p), 0o700))
	}
}

// Unlock undoes Lock. It is slow, like a member that finishes its work first.
func (a Args) Unlock(partitions []int32) {
	if a["locks"] == "" {
		return
	}
	for _, p := range partitions {
		time.Sleep(200 * time.Millisecond)
		Must(os.Remove(fmt.Sprint(a["locks"], "/", p)))
	}
}
