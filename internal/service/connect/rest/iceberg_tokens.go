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

	"gregor/internal/service/connect/store"
)

const (
	catalogTokenPrefix   = "gregor-catalog."
	catalogTokenLifetime = time.Hour
	// tokenPadding keeps the length of a token from telling that of its password.
	tokenPadding = 256
)

// catalogLogin is the content of a token.
type catalogLogin struct {
	User, Password string
	Expires        time.Time
}

// catalogTokens encrypts logins, so that no worker stores a token. The key is derived from the session key that the workers of a group
// share. Knowing that key is not enough to forge a token, because a token must contain the user's password. The zero value is ready.
type catalogTokens struct {
	once sync.Once
	// ownKey is random, and serves while the worker has no session key.
	ownKey string
}

// keys returns the key for new tokens first. The previous session key lets a token outlast a rotation at every worker.
func (t *catalogTokens) keys(shared store.Snapshot) []string {
	t.once.Do(func() { t.ownKey = rand.Text() })
	keys := []string{string(shared.SessionKey.Key), string(shared.PreviousKey), t.ownKey}
	return slices.DeleteFunc(keys, func(key string) bool { return key == "" })
}

func tokenCipher(sessionKey string) cipher.AEAD {
	derived := hmac.New(sha256.New, []byte(catalogTokenPrefix))
	derived.Write([]byte(sessionKey))

	// Neither call fails for a key of 32 bytes.
	block, _ := aes.NewCipher(derived.Sum(nil))
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

func (t *catalogTokens) seal(shared store.Snapshot, login catalogLogin) string {
	plain, _ := json.Marshal(login) // Its fields always have a JSON form.
	plain = append(plain, strings.Repeat(" ", tokenPadding-len(plain)%tokenPadding)...)
	sealed := tokenCipher(t.keys(shared)[0]).Seal(nil, nil, plain, nil)
	return catalogTokenPrefix + base64.RawURLEncoding.EncodeToString(sealed)
}

func (t *catalogTokens) open(shared store.Snapshot, token string, now time.Time) (login catalogLogin, isValid bool) {
	sealed, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(token, catalogTokenPrefix))
	if err != nil {
		return login, false
	}

	for _, key := range t.keys(shared) {
		plain, err := tokenCipher(key).Open(nil, nil, sealed, nil)
		if err == nil && json.Unmarshal(plain, &login) == nil {
			return login, now.Before(login.Expires)
		}
	}
	return login, false
}
