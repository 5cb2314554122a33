// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	catalogTokenPrefix   = "gregor-catalog."
	catalogTokenLifetime = time.Hour
	// keptTokenKeys lets a token outlast a rotation of the session key.
	keptTokenKeys = 3
)

// catalogLogin is the content of a token.
type catalogLogin struct {
	User, Password string
	Expires        time.Time
}

// catalogTokens encrypts logins, so that no worker stores a token. The key is derived from the session key that the workers of a group
// share. Knowing that key is not enough to forge a token, because a token must contain the user's password. The zero value is ready.
type catalogTokens struct {
	mu sync.Mutex // It is a leaf.
	// keys has the session keys that were last seen, the newest first. A worker without a session key has a random one.
	keys []string
}

func (t *catalogTokens) recentKeys(shared []byte) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case len(shared) > 0 && !slices.Contains(t.keys, string(shared)):
		t.keys = append([]string{string(shared)}, t.keys[:min(len(t.keys), keptTokenKeys-1)]...)
	case len(t.keys) == 0:
		t.keys = []string{rand.Text()}
	}
	return t.keys
}

func tokenCipher(sessionKey string) cipher.AEAD {
	derived := hmac.New(sha256.New, []byte(catalogTokenPrefix))
	derived.Write([]byte(sessionKey))

	// Neither call fails for a key of 32 bytes.
	block, _ := aes.NewCipher(derived.Sum(nil))
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

func (t *catalogTokens) seal(shared []byte, login catalogLogin) string {
	plain, _ := json.Marshal(login) // Its fields always have a JSON form.
	sealed := tokenCipher(t.recentKeys(shared)[0]).Seal(nil, nil, plain, nil)
	return catalogTokenPrefix + base64.RawURLEncoding.EncodeToString(sealed)
}

func (t *catalogTokens) open(shared []byte, token string, now time.Time) (login catalogLogin, isValid bool) {
	sealed, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(token, catalogTokenPrefix))
	if err != nil {
		return login, false
	}

	for _, key := range t.recentKeys(shared) {
		plain, err := tokenCipher(key).Open(nil, nil, sealed, nil)
		if err == nil && json.Unmarshal(plain, &login) == nil {
			return login, now.Before(login.Expires)
		}
	}
	return login, false
}
