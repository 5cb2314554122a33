// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto"
	"io"
	"runtime"
)

// signing has a place for each private key operation that may run at the same time. Half of the
// processors are left to established connections when thousands of clients connect at once.
// A handshake holds its place only while it computes, never while it waits for a client.
var signing = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

// limitedKey is a private key whose operations need a place in signing.
type limitedKey struct{ crypto.Signer }

// limitedDecrypter is a type of its own, because crypto/tls fails a TLS 1.2 handshake if any but an RSA key has Decrypt.
type limitedDecrypter struct {
	limitedKey
	decrypter crypto.Decrypter
}

func limited(key crypto.Signer) crypto.PrivateKey {
	if d, ok := key.(crypto.Decrypter); ok {
		return limitedDecrypter{limitedKey{key}, d}
	}
	return limitedKey{key}
}

func (k limitedKey) Sign(rand io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	signing <- struct{}{}
	defer func() { <-signing }()
	return k.Signer.Sign(rand, digest, opts)
}

// Decrypt is used by cipher suites with an RSA key exchange.
func (k limitedDecrypter) Decrypt(rand io.Reader, msg []byte, opts crypto.DecrypterOpts) ([]byte, error) {
	signing <- struct{}{}
	defer func() { <-signing }()
	return k.decrypter.Decrypt(rand, msg, opts)
}
