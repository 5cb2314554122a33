// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"regexp"
	"strconv"
	"sync"
	"time"
)

// NoTable stands for the table's id in the name of a temporary file, which no snapshot ever has.
const NoTable = ""

// FileName returns a new name for a file of the table with an id. The name says whose the file is and when it was begun,
// so that deleting it depends on nothing that a copy or a store may change.
func FileName(tableID string, at time.Time, extension string) string {
	return fmt.Sprintf("gregor-%s-%d-%s%s", owner(tableID), at.UnixMilli(), rand.Text()[:16], extension)
}

func owner(tableID string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(tableID))) }

var fileName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^gregor-([0-9a-f]{8})-(\d{1,15})-[A-Z2-7]{16}[-.a-z]+$`)
})

// FileTime returns the time in a name that FileName has made for a table or for NoTable, and false for any other name.
func FileTime(tableID, name string) (time.Time, bool) {
	m := fileName().FindStringSubmatch(name)
	if m == nil || (m[1] != owner(tableID) && m[1] != owner(NoTable)) {
		return time.Time{}, false
	}

	millis, _ := strconv.ParseInt(m[2], 10, 64) // The pattern has only digits.
	return time.UnixMilli(millis), true
}
