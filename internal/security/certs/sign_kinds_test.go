// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"testing"
)

// A listener whose EC key offers to decrypt cannot serve TLS 1.2.
func TestOnlyRSAKeysDecrypt(t *testing.T) {
	for _, c := range []struct {
		key  crypto.Signer
		want bool
	}{{&rsa.PrivateKey{}, true}, {&ecdsa.PrivateKey{}, false}, {ed25519.PrivateKey{}, false}} {
		if _, got := limited(c.key).(crypto.Decrypter); got != c.want {
			t.Errorf("%T decrypts: %v, want %v", c.key, got, c.want)
		}
	}
}
