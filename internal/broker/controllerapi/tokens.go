// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
)

// changesToken tells whether requests with a key change delegation tokens. Who may send them is checked
// by the broker, which knows how its client has logged in.
func changesToken(key int16) bool {
	return kmsg.Key(key) >= kmsg.CreateDelegationToken && kmsg.Key(key) <= kmsg.ExpireDelegationToken
}

func (d *Service) decideToken(img *meta.Image, req kmsg.Request, from Caller) ([]meta.Record, kmsg.Response, error) {
	by := plan.TokenCaller{Principal: from.Principal, Groups: from.Groups, Now: d.Now().UnixMilli()}
	switch req := req.(type) {
	case *kmsg.CreateDelegationTokenRequest:
		records, resp := d.Tokens.Create(img, req, by, d.env.Random)
		return records, resp, nil
	case *kmsg.RenewDelegationTokenRequest:
		return d.Tokens.Renew(img, req, by)
	case *kmsg.ExpireDelegationTokenRequest:
		return d.Tokens.Expire(img, req, by)
	}
	return nil, nil, kerr.UnsupportedVersion
}
