// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"errors"

	"gregor/connect"
)

// Retriable marks err as retriable unless it is permanent or caused by a record.
func Retriable(err error) error {
	if _, permanent := errors.AsType[*connect.PermanentError](err); permanent || IsBadData(err) {
		return err
	}
	return connect.Retriable(err)
}
