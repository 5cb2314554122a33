// SPDX-License-Identifier: Apache-2.0

package oauth

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/go-jose/go-jose/v4"

	"gregor/internal/config"
	"gregor/internal/security/certs"
)

// newAssertion reads or signs an assertion. The template overrides the claims of the settings, and the
// dates override both (AssertionUtils.java).
func newAssertion(a *config.Assertion, now time.Time) (string, error) {
	if a.File != "" {
		return ReadToken(a.File)
	}
	var template struct {
		Header  map[jose.HeaderKey]any
		Payload claims
	}
	if a.TemplateFile != "" {
		text, err := readFile(a.TemplateFile)
		if err == nil {
			err = json.Unmarshal(text, &template)
		}
		if err != nil {
			return "", fmt.Errorf("sasl.oauthbearer.assertion.template.file: %w", err)
		}
	}
	c := claims{"iss": a.Issuer, "sub": a.Subject, "aud": a.Audience}
	maps.DeleteFunc(c, func(_ string, v any) bool { return v == "" })
	maps.Copy(c, template.Payload)
	c["iat"] = now.Unix()
	c["exp"] = now.Add(a.Lifetime).Unix()
	c["nbf"] = now.Add(-a.Backdate).Unix()
	if a.WithID {
		c["jti"] = rand.Text()
	}
	delete(template.Header, "alg")
	assertion, err := sign(a, template.Header, c)
	if err != nil {
		return "", fmt.Errorf("sign an assertion by %s with sasl.oauthbearer.assertion.private.key.file: %w", a.Algorithm, err)
	}
	return assertion, nil
}

func sign(a *config.Assertion, header map[jose.HeaderKey]any, c claims) (string, error) {
	key, err := certs.SigningKey(a.KeyFile, a.Passphrase)
	if err != nil {
		return "", err
	}
	options := &jose.SignerOptions{ExtraHeaders: header}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(a.Algorithm), Key: key}, options.WithType("JWT"))
	if err != nil {
		return "", err
	}
	payload, err := json.Marshal(c)
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return "", err
	}
	return signed.CompactSerialize()
}
