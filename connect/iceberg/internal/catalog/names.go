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

	"gregor/internal/base/lazyregexp"
)

// NoTable stands for the table's id in the name of a temporary file, which no snapshot ever has.
const NoTable = ""

// FileName returns a new name for a file of the table with an id. The name says whose the file is and when it was begun,
// so that deleting it depends on nothing that a copy or a store may change.
func FileName(tableID string, at time.Time, extension string) string {
	return fmt.Sprintf("gregor-%s-%d-%s%s", owner(tableID), at.UnixMilli(), rand.Text()[:16], extension)
}

// ManifestNamesProperty is "true" in a table whose files in the directory metadata get their names from ManifestName.
const ManifestNamesProperty = "gregor.manifest-names"

// ManifestName is as FileName, but has the form UUID-mNUMBER.avro of Java's manifests. The table buckets of SeaweedFS refuse names
// that Java's writer would not use. The time is in the place of Java's small counter, so no other writer makes such a name.
func ManifestName(tableID string, at time.Time) string {
	var random [12]byte
	_, _ = rand.Read(random[:]) // It never fails.
	return fmt.Sprintf("%s-%x-%x-%x-%x-m%013d.avro", owner(tableID), random[:2], random[2:4], random[4:6], random[6:], at.UnixMilli())
}

var manifestName = lazyregexp.New(`^([0-9a-f]{8})-[-0-9a-f]{27}-m(\d{13,15})\.avro$`)

func owner(tableID string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(tableID))) }

var fileName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^gregor-([0-9a-f]{8})-(\d{1,15})-[A-Z2-7]{16}[-.a-z]+$`)
})

// FileTime returns the time in a name that FileName or ManifestName has made for a table or for NoTable, and false for any other name.
func FileTime(tableID, name string) (time.Time, bool) {
	m := fileName().FindStringSubmatch(name)
	if m == nil {
		m = manifestName().FindStringSubmatch(name)
	}
	if m == nil || (m[1] != owner(tableID) && m[1] != owner(NoTable)) {
		return time.Time{}, false
	}

	millis, _ := strconv.ParseInt(m[2], 10, 64) // The pattern has only digits.
	return time.UnixMilli(millis), true
}
