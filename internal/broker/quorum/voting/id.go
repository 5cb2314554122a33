// SPDX-License-Identifier: Apache-2.0

package voting

import (
	"errors"
	"fmt"
	"strings"

	"gregor/internal/broker/meta"
)

// ID is the directory id of this node in the quorum. It is directory.id of meta.properties, as
// in Kafka, until the metadata log is lost: a node that has lost its votes must not vote again
// under the same id, so it gets a new one. Replicas still have directory.id, because their logs
// are not affected.
//
// It is stored in the same directory as meta.properties, so that it is kept if the metadata log
// is lost again:
//
//	directory.id=<that of meta.properties, for which it holds>
//	voter.id=<the id drawn>
//	replaces=<the id before, while its vote is to be taken over>
//	removed=true, once this node had that vote removed
type ID struct {
	Directory, ID, Replaces meta.UUID
	Removed                 bool
}

// IDFile is the file's name.
const IDFile = "gregor-voter-id"

// Encode is the file's content.
func (v ID) Encode() []byte {
	b := fmt.Appendf(nil, "directory.id=%s\nvoter.id=%s\n", meta.FormatUUID(v.Directory), meta.FormatUUID(v.ID))
	if v.Replaces != (meta.UUID{}) {
		b = fmt.Appendf(b, "replaces=%s\n", meta.FormatUUID(v.Replaces))
	}
	if v.Removed {
		b = fmt.Append(b, "removed=true\n")
	}
	return b
}

// ParseID reads the file's content.
func ParseID(b []byte) (v ID, err error) {
	for line := range strings.Lines(string(b)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		var into *meta.UUID
		switch key {
		case "directory.id":
			into = &v.Directory
		case "voter.id":
			into = &v.ID
		case "replaces":
			into = &v.Replaces
		case "removed":
			v.Removed = value == "true"
			continue
		default:
			return v, fmt.Errorf("unknown line %.40q", line)
		}
		if *into, err = meta.ParseUUID(value); err != nil {
			return v, err
		}
	}
	if v.Directory == (meta.UUID{}) || v.ID == (meta.UUID{}) {
		return v, errors.New("an id is missing")
	}
	return v, nil
}
