// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"net"
	"slices"
)

// OpenToAll reports whether other machines can use a listener without a login.
func (s *Server) OpenToAll() bool {
	isPublic := func(l net.Listener) bool { return !l.Addr().(*net.TCPAddr).IP.IsLoopback() }
	return !s.loginRequired() && slices.ContainsFunc(s.listeners, isPublic)
}
