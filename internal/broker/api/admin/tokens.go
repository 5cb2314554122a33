// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
)

// Tokens serves CreateDelegationToken (key 38), RenewDelegationToken (39), ExpireDelegationToken
// (40) and DescribeDelegationToken (41). Version 2 is flexible, and version 3 adds tokens for other
// users (KIP-373). The handlers check the client's rights. Source: KafkaApis.
type Tokens struct {
	Images     api.Images
	Controller api.Controller
	Issuer     plan.TokenIssuer
}

// Routes returns the routes of the requests that this family serves.
func (f *Tokens) Routes() []api.Route {
	return []api.Route{
		api.On(kmsg.CreateDelegationToken, 1, 3, f.create),
		api.On(kmsg.RenewDelegationToken, 1, 2, f.renew),
		api.On(kmsg.ExpireDelegationToken, 1, 2, f.expire),
		api.On(kmsg.DescribeDelegationToken, 1, 3, f.describe),
	}
}

// mayUseTokenRequests reports whether the client has authenticated by some means other than a
// delegation token.
//
// Differs from Kafka, which decides by the listener's protocol. Gregor also refuses a login with
// the name ANONYMOUS, and accepts a client without a login if a custom principal builder gives the
// client a name.
func mayUseTokenRequests(c *api.Call) bool {
	return c.Principal() != wire.Anonymous && !c.Identity().TokenAuthenticated
}

func (f *Tokens) create(ctx context.Context, c *api.Call, req *kmsg.CreateDelegationTokenRequest) (kmsg.Response, error) {
	var refusal error
	switch owner := plan.TokenOwner(req, c.Principal()); {
	case !mayUseTokenRequests(c):
		refusal = kerr.DelegationTokenRequestNotAllowed
	case owner != c.Principal() && !c.May(acl.User, acl.CreateTokens, owner):
		refusal = kerr.DelegationTokenAuthorizationFailed
	default:
		return f.Controller.Do(ctx, req)
	}
	resp := plan.CreateTokenResponse(req, c.Principal(), refusal)
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
	return resp, nil
}

func (f *Tokens) renew(ctx context.Context, c *api.Call, req *kmsg.RenewDelegationTokenRequest) (kmsg.Response, error) {
	if !mayUseTokenRequests(c) {
		return &kmsg.RenewDelegationTokenResponse{ErrorCode: kerr.DelegationTokenRequestNotAllowed.Code, ExpiryTimestamp: -1}, nil
	}
	return f.Controller.Do(ctx, req)
}

func (f *Tokens) expire(ctx context.Context, c *api.Call, req *kmsg.ExpireDelegationTokenRequest) (kmsg.Response, error) {
	if !mayUseTokenRequests(c) {
		return &kmsg.ExpireDelegationTokenResponse{ErrorCode: kerr.DelegationTokenRequestNotAllowed.Code, ExpiryTimestamp: -1}, nil
	}
	return f.Controller.Do(ctx, req)
}

func (f *Tokens) describe(_ context.Context, c *api.Call, req *kmsg.DescribeDelegationTokenRequest) (kmsg.Response, error) {
	if !mayUseTokenRequests(c) {
		return nil, kerr.DelegationTokenRequestNotAllowed
	}
	if err := f.Issuer.Check(); err != nil {
		return nil, err
	}
	img := f.Images.Image()
	asked := map[string]bool{}
	for _, o := range req.Owners {
		asked[o.PrincipalType+":"+o.PrincipalName] = true
	}
	caller, rights := map[string]bool{c.Principal(): true}, c.Rights().Quiet()
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	for t := range img.Tokens() {
		if req.Owners != nil && !tokenNames(t, asked) {
			continue
		}
		visible := tokenNames(t, caller) ||
			rights.May(acl.DelegationToken, acl.Describe, t.ID) ||
			rights.May(acl.User, acl.DescribeTokens, t.Owner)
		if !visible {
			continue
		}
		// Differs from Kafka, which computes new HMACs for the tokens that were issued with a
		// former key. In Gregor those tokens are invalid, and are not listed.
		if mac, ok := t.HMAC(f.Issuer.Key); ok {
			resp.TokenDetails = append(resp.TokenDetails, describeToken(t, mac))
		}
	}
	return resp, nil
}

// tokenNames reports whether one of the principals is the token's owner, its requester or a
// renewer.
func tokenNames(t *meta.Token, principals map[string]bool) bool {
	return principals[t.Owner] || principals[t.Requester] || slices.ContainsFunc(t.Renewers, func(p string) bool { return principals[p] })
}

func describeToken(t *meta.Token, mac []byte) kmsg.DescribeDelegationTokenResponseTokenDetail {
	d := kmsg.DescribeDelegationTokenResponseTokenDetail{
		TokenID: t.ID, HMAC: mac, IssueTimestamp: t.Issued, ExpiryTimestamp: t.Expires, MaxTimestamp: t.MaxExpires,
	}
	d.PrincipalType, d.PrincipalName, _ = strings.Cut(t.Owner, ":")
	d.TokenRequesterPrincipalType, d.TokenRequesterPrincipalName, _ = strings.Cut(t.Requester, ":")
	for _, p := range t.Renewers {
		kind, name, _ := strings.Cut(p, ":")
		d.Renewers = append(d.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: kind, PrincipalName: name})
	}
	return d
}
