// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
)

// Envelope is Kafka's way to forward a request (KIP-590): the whole frame of a
// client's request, header included, and the response's likewise.
//
//	request   key i16 | version i16 | correlation i32 | client id i16 + bytes | tags, where flexible | body
//	response  correlation i32 | tags, where flexible | body
//
// connected ends with the connection.
//
// Differs from Kafka: requests for delegation tokens are refused here. Brokers check them and use Forward.
func (d *Service) Envelope(connected context.Context, e *kmsg.EnvelopeRequest) (*kmsg.EnvelopeResponse, error) {
	req, correlation, err := d.unwrap(e.RequestData)
	if err != nil {
		return nil, err
	}
	from, err := envelopeClient(e.RequestPrincipal, e.ClientHostAddress)
	if err != nil && d.restricts() {
		return nil, err
	}
	resp, _, err := d.Serve(connected, req, from)
	if err != nil {
		return nil, err
	}
	resp.SetVersion(req.GetVersion())
	b := binary.BigEndian.AppendUint32(nil, correlation)
	if resp.IsFlexible() {
		b = append(b, 0)
	}
	out := e.ResponseKind().(*kmsg.EnvelopeResponse)
	out.ResponseData = resp.AppendTo(b)
	return out, nil
}

func (d *Service) unwrap(b []byte) (kmsg.Request, uint32, error) {
	r := fields.Reader{B: b}
	key := r.Int16()
	version := r.Int16()
	correlation := r.Uint32()
	if n := r.Int16(); n > 0 {
		if int(n) > len(r.B) {
			return nil, 0, kerr.InvalidRequest
		}
		r.Take(int(n))
	}
	req := newRequest(key)
	if r.Bad || req == nil || version < 0 || version > req.MaxVersion() || key >= extension.KeyRaiseEpochs || changesToken(key) {
		return nil, 0, kerr.UnsupportedVersion
	}
	req.SetVersion(version)
	if req.IsFlexible() {
		for range r.Uvarint() {
			r.Uvarint()
			r.Bytes()
			if r.Bad {
				break
			}
		}
	}
	if r.Bad {
		return nil, 0, errors.Join(kerr.InvalidRequest, errMessage)
	}
	if err := d.decode(req, version, append([]byte(nil), r.B...)); err != nil {
		return nil, 0, errors.Join(kerr.InvalidRequest, err)
	}
	return req, correlation, nil
}
