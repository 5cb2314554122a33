// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"gregor/connect"
	"gregor/internal/service/connect/convert"
)

// Body returns data as the body of a message: bytes and text unchanged, null as nothing, all else as JSON.
func Body(d connect.Data) ([]byte, error) {
	switch v := d.Value.(type) {
	case nil:
		return nil, nil
	case []byte:
		return v, nil
	case string:
		return []byte(v), nil
	}
	body, err := convert.AppendJSON(nil, d)
	return body, BadData(err)
}
