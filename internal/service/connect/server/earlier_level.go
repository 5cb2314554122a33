// SPDX-License-Identifier: Apache-2.0

package server

import "gregor/internal/service"

// earlierLevel returns herder.Options.EarlierLevel. The node is nil outside the server.
func earlierLevel(node service.Node) func() int16 {
	if n, ok := node.(interface{ EarlierLevel() int16 }); ok {
		return n.EarlierLevel
	}
	return nil
}
