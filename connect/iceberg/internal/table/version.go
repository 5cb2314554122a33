// SPDX-License-Identifier: Apache-2.0

package table

import (
	"encoding/json"
	"fmt"

	"gregor/connect/iceberg/internal/metadata"
	"gregor/connect/iceberg/internal/schema"
)

// LatestVersion is the newest layout of a table's columns. See docs/formats/versions.md.
//
// From version 2 on, the number is a part of keyProperty, because every writer stops at a table in
// which that property differs from its own.
const LatestVersion = 2

func versionOf(m *metadata.Metadata) int {
	var stated struct{ Layout int }
	_ = json.Unmarshal([]byte(m.Properties[keyProperty]), &stated) // Version 1 has an array, or no property.
	return max(1, stated.Layout)
}

// Version returns the layout that the table has, or that it will get.
func (w *Writer) Version() int { return w.version }

func (w *Writer) keyText(version int) string {
	columns := propertyText(append([]schema.Path{}, w.options.Key...))
	if version == 1 {
		return columns
	}

	// The note must stay as it is, because the whole text is compared with the stored property.
	return fmt.Sprintf(`{"layout":%d,"columns":%s,"note":"needs a worker newer than 0.5"}`, version, columns)
}

func (w *Writer) checkKeyAndVersion(m *metadata.Metadata) error {
	key, hasKey := m.Properties[keyProperty]
	switch version := versionOf(m); {
	case version > LatestVersion:
		return fmt.Errorf("%w: it has layout %d, which a later release has written; upgrade this worker", ErrUnsupported, version)
	case hasKey && key != w.keyText(version):
		return fmt.Errorf("%w: it was written with the key columns %.200s, and would now be written with %s; restore the mode, or use "+
			"a new table", ErrUnsupported, key, w.keyText(version))
	}
	return nil
}
