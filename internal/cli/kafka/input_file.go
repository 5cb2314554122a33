// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"os"

	"gregor/internal/base/textfile"
)

// readInput reads a plan or a list that a user wrote: in UTF-8 or UTF-16, with
// a byte-order mark or without.
func readInput(path string) ([]byte, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("Unable to read file %s", path)
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}
