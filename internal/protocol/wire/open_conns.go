// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"maps"
	"slices"
)

// OpenConns returns the connections that are open now.
func (s *Server) OpenConns() []*Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}
