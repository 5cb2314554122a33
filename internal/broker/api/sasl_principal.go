// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"

	"gregor/internal/protocol/wire"
	"gregor/internal/security/sasl"
)

// principal returns that of a complete login. A delegation token has its owner's, which was built before.
func (s *SASL) principal(conn *wire.Conn, l *saslLogin, builtin string) (string, error) {
	if s.Principal == nil || l.attributes.DelegationToken {
		return builtin, nil
	}
	principal, err := s.Principal(conn, l.mechanism, builtin)
	if before := conn.Identity().Principal; err == nil && l.again && principal != before {
		return "", &sasl.Refusal{Cause: fmt.Sprintf("principal %.100q re-authenticates as %.100q", before, principal)}
	}
	return principal, err
}
