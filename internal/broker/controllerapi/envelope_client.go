// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"fmt"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol/fields"
)

// envelopeClient reads the client for which an Envelope was made. Its principal is a DefaultPrincipalData
// after its version:
//
//	0 i16 | type | name | token authenticated u8 | tags      texts: length + 1 as uvarint, bytes
//
// and its address has 4 or 16 bytes.
func envelopeClient(principal, address []byte) (Caller, error) {
	r := fields.Reader{B: principal}
	version := r.Int16()
	text := func() string {
		n := r.Uvarint32()
		if n == 0 {
			r.Fail() // null
			return ""
		}
		return string(r.Take(n - 1))
	}
	kind, name := text(), text()
	r.Byte()
	r.Tags(func(int, *fields.Reader) {})
	if r.Bad || version != 0 || kind == "" {
		return Caller{}, fmt.Errorf("%w: the envelope has no principal that can be read", kerr.PrincipalDeserializationFailure)
	}
	host, ok := netip.AddrFromSlice(address)
	if !ok {
		return Caller{}, fmt.Errorf("%w: the envelope has an address of %d bytes", kerr.InvalidRequest, len(address))
	}
	return Caller{Principal: kind + ":" + name, Host: "/" + host.String()}, nil
}

// restricts tells whether access control is on.
func (d *Service) restricts() bool { return d.Rights != nil && d.Rights("", "") != nil }
