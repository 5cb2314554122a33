// SPDX-License-Identifier: Apache-2.0

package services

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/broker/api"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
	"gregor/internal/protocol/wire"
	"gregor/internal/protocol/wire/peer"
)

var errSignature = errors.New("the signature is not valid")

// Sign returns a token that contains data, readable by anybody.
func (s *Services) Sign(purpose string, data []byte) string {
	mac := hmac.New(sha256.New, s.key)
	mac.Write(fields.AppendBytes(nil, purpose))
	mac.Write(data)
	encode := base64.RawURLEncoding.EncodeToString
	return fmt.Sprintf("%d.%s.%s", s.cfg.Live.Broker().NodeID, encode(data), encode(mac.Sum(nil)))
}

// Verify returns the data of a token. It asks the broker that has signed it, so nodes share no secret.
func (s *Services) Verify(ctx context.Context, purpose, token string) ([]byte, error) {
	signer, data, ok := parseToken(token)
	switch {
	case ok && s.signed(purpose, token):
		return data, nil
	case !ok || signer == s.cfg.Live.Broker().NodeID || s.cfg.Image().Broker(signer) == nil:
		return nil, errSignature
	}
	body := fields.AppendBytes(fields.AppendBytes(nil, purpose), token)
	a, err := s.peers().To(signer).Do(ctx, peer.Request{Key: extension.KeyVerifyToken, Flexible: true, Body: body})
	if err != nil {
		return nil, fmt.Errorf("ask broker %d about its signature: %w", signer, err)
	}
	defer a.Release()
	if string(a.Body) != "\x01" {
		return nil, errSignature
	}
	return data, nil
}

func (s *Services) signed(purpose, token string) bool {
	_, data, ok := parseToken(token)
	return ok && hmac.Equal([]byte(s.Sign(purpose, data)), []byte(token))
}

func parseToken(token string) (signer int32, data []byte, ok bool) {
	id, rest, _ := strings.Cut(token, ".")
	encoded, _, whole := strings.Cut(rest, ".")
	number, badID := strconv.ParseInt(id, 10, 32)
	data, badData := base64.RawURLEncoding.DecodeString(encoded)
	return int32(number), data, whole && badID == nil && badData == nil
}

func (s *Services) serveVerify(_ context.Context, _ *api.Call, body []byte) (wire.Reply, wire.Pending) {
	if r := (fields.Reader{B: body}); s.signed(r.Text(), r.Text()) {
		return privateReply([]byte{1}), nil
	}
	return privateReply([]byte{0}), nil
}
