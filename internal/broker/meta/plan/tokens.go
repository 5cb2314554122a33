// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
)

// TokenIssuer decides on requests for delegation tokens. Times and periods are in milliseconds.
// Source: DelegationTokenControlManager.
type TokenIssuer struct {
	Key         meta.Secret // delegation.token.secret.key; empty: there are no tokens
	Lifetime    int64       // delegation.token.expiry.time.ms
	MaxLifetime int64       // delegation.token.max.lifetime.ms
}

// TokenCaller is who sends a request for a token, and when.
type TokenCaller struct {
	Principal string
	Groups    []string
	Now       int64
}

// Differs from Kafka, which has no limits: every user may create tokens, and every node keeps them
// in memory.
const (
	maxTokenBytes    = 128 << 10
	maxAllTokenBytes = 64 << 20
)

const userPrefix = "User:"

// Check refuses requests for tokens if the cluster has none.
func (s TokenIssuer) Check() error {
	if len(s.Key) == 0 {
		return kerr.DelegationTokenAuthDisabled
	}
	return nil
}

// TokenOwner returns the principal for whom a token is requested (KIP-373).
func TokenOwner(req *kmsg.CreateDelegationTokenRequest, requester string) string {
	switch {
	case req.OwnerPrincipalName == nil || *req.OwnerPrincipalName == "":
		return requester
	case req.OwnerPrincipalType == nil:
		return ":" + *req.OwnerPrincipalName
	}
	return *req.OwnerPrincipalType + ":" + *req.OwnerPrincipalName
}

// CreateTokenResponse returns a response with the principals and the error, but no token.
func CreateTokenResponse(req *kmsg.CreateDelegationTokenRequest, requester string, err error) *kmsg.CreateDelegationTokenResponse {
	resp := req.ResponseKind().(*kmsg.CreateDelegationTokenResponse)
	resp.ErrorCode, _ = answer(err)
	resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(TokenOwner(req, requester), ":")
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName, _ = strings.Cut(requester, ":")
	return resp
}

// Create decides on a CreateDelegationToken request.
func (s TokenIssuer) Create(
	img *meta.Image, req *kmsg.CreateDelegationTokenRequest, by TokenCaller, random Random,
) ([]meta.Record, *kmsg.CreateDelegationTokenResponse) {
	t, err := s.newToken(img, req, by)
	resp := CreateTokenResponse(req, by.Principal, err)
	if err != nil {
		return nil, resp
	}
	t.ID = meta.FormatUUID(newUUID(random))
	resp.TokenID, resp.HMAC = t.ID, meta.TokenHMAC(s.Key, t.ID)
	t.Digest = meta.TokenDigest(resp.HMAC)
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = t.Issued, t.Expires, t.MaxExpires
	return []meta.Record{meta.TokenRecord{Token: t}}, resp
}

func (s TokenIssuer) newToken(img *meta.Image, req *kmsg.CreateDelegationTokenRequest, by TokenCaller) (meta.Token, error) {
	t := meta.Token{Owner: TokenOwner(req, by.Principal), Requester: by.Principal, Issued: by.Now}
	for _, r := range req.Renewers {
		if r.PrincipalType+":" != userPrefix {
			return t, kerr.InvalidPrincipalType
		}
		t.Renewers = append(t.Renewers, userPrefix+r.PrincipalName)
	}
	if err := s.Check(); err != nil {
		return t, err
	}
	// Differs from Kafka, which accepts any type, although the token logs in as the user of that name.
	if !strings.HasPrefix(t.Owner, userPrefix) {
		return t, kerr.InvalidPrincipalType
	}
	if t.Owner == by.Principal {
		t.Groups = by.Groups // else a token would escape what is denied to them
	}
	if size := t.Size(); size > maxTokenBytes || img.TokenBytes()+size > maxAllTokenBytes || !fitsResponses(&t) {
		return t, kerr.PolicyViolation
	}
	t.MaxExpires = timeAfter(by.Now, shortened(s.MaxLifetime, req.MaxLifetimeMillis))
	t.Expires = min(t.MaxExpires, timeAfter(by.Now, s.Lifetime))
	return t, nil
}

// fitsResponses tells whether all versions of the protocol can carry the principals of a token.
func fitsResponses(t *meta.Token) bool {
	longest := max(len(t.Owner), len(t.Requester))
	for _, r := range t.Renewers {
		longest = max(longest, len(r))
	}
	return longest <= math.MaxInt16
}

// Renew decides on a RenewDelegationToken request.
func (s TokenIssuer) Renew(
	img *meta.Image, req *kmsg.RenewDelegationTokenRequest, by TokenCaller,
) ([]meta.Record, *kmsg.RenewDelegationTokenResponse, error) {
	t, err := s.find(img, req.HMAC)
	switch {
	case err != nil:
		return nil, nil, err
	case t.Expired(by.Now):
		return nil, nil, kerr.DelegationTokenExpired
	case !t.RenewableBy(by.Principal):
		return nil, nil, kerr.DelegationTokenOwnerMismatch
	}
	t.Expires = min(t.MaxExpires, timeAfter(by.Now, shortened(s.Lifetime, req.RenewTimeMillis)))
	resp := &kmsg.RenewDelegationTokenResponse{Version: req.Version, ExpiryTimestamp: t.Expires}
	return []meta.Record{meta.TokenRecord{Token: t}}, resp, nil
}

// Expire decides on an ExpireDelegationToken request. A negative period removes the token.
func (s TokenIssuer) Expire(
	img *meta.Image, req *kmsg.ExpireDelegationTokenRequest, by TokenCaller,
) ([]meta.Record, *kmsg.ExpireDelegationTokenResponse, error) {
	t, err := s.find(img, req.HMAC)
	resp := &kmsg.ExpireDelegationTokenResponse{Version: req.Version, ExpiryTimestamp: by.Now}
	switch {
	case err != nil:
		return nil, nil, err
	case !t.RenewableBy(by.Principal):
		return nil, nil, kerr.DelegationTokenOwnerMismatch
	case req.ExpiryPeriodMillis < 0:
		return []meta.Record{meta.RemoveTokenRecord{ID: t.ID}}, resp, nil
	case t.Expired(by.Now):
		return nil, nil, kerr.DelegationTokenExpired
	}
	t.Expires = min(t.MaxExpires, timeAfter(by.Now, req.ExpiryPeriodMillis))
	resp.ExpiryTimestamp = t.Expires
	return []meta.Record{meta.TokenRecord{Token: t}}, resp, nil
}

// find returns a copy of the token with an HMAC.
func (s TokenIssuer) find(img *meta.Image, mac []byte) (meta.Token, error) {
	if err := s.Check(); err != nil {
		return meta.Token{}, err
	}
	if t := img.TokenByHMAC(mac); t != nil {
		if _, ok := t.HMAC(s.Key); ok {
			return *t, nil
		}
	}
	return meta.Token{}, kerr.DelegationTokenNotFound
}

// RemoveExpiredTokens removes tokens that have expired; more tells that some are left.
func RemoveExpiredTokens(img *meta.Image, now steady.Time) (records []meta.Record, more bool) {
	for t := range img.Tokens() {
		if !t.Expired(now.UnixMilli()) {
			continue
		}
		if len(records) == maxRecords {
			return records, true
		}
		records = append(records, meta.RemoveTokenRecord{ID: t.ID})
	}
	return records, false
}

// shortened returns the period that a client asks for, if it asks for one within the limit.
func shortened(limit, asked int64) int64 {
	if asked > 0 {
		return min(limit, asked)
	}
	return limit
}

// timeAfter adds a period that is not negative, without overflow.
func timeAfter(now, period int64) int64 { return min(now, math.MaxInt64-period) + period }
