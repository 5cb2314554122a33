// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto"
	"crypto/sha1"
	"crypto/subtle"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf16"

	"gregor/internal/protocol/fields"
)

// A JKS store, with big-endian numbers:
//
//	magic (u32 FEEDFEED), version (u32, 1 or 2), number of entries (u32), entries,
//	SHA-1 of the password in UTF-16, "Mighty Aphrodite" and all before
//
//	entry: tag (u32), alias (u16 length), time (i64), and
//	  tag 1: the encrypted key (u32 length), number of certificates (u32), certificates
//	  tag 2: a certificate
//	certificate: type (u16 length, only version 2), DER (u32 length)

var errJKS = errors.New("the JKS store is damaged")

// parseJKS reads a JKS store. Without a password its integrity is not checked, as in Java.
func parseJKS(b []byte, password, keyPassword string) (contents, error) {
	var c contents
	if len(b) < 12+sha1.Size {
		return c, errJKS
	}
	body, sum := b[:len(b)-sha1.Size], b[len(b)-sha1.Size:]
	if password != "" {
		h := sha1.New()
		h.Write(javaChars(password))
		h.Write([]byte("Mighty Aphrodite"))
		h.Write(body)
		if subtle.ConstantTimeCompare(h.Sum(nil), sum) == 0 {
			return c, errors.New("the password is wrong, or the JKS store is damaged")
		}
	}
	r := fields.Reader{B: body[4:]}
	version, entries := r.Int32(), r.Int32()
	if version != 1 && version != 2 {
		return c, fmt.Errorf("version %d of JKS is not known", version)
	}
	certificate := func() error {
		if version == 2 {
			r.Take(int(uint16(r.Int16())))
		}
		der := r.Take(int(r.Int32()))
		if r.Bad {
			return errJKS
		}
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		c.certs = append(c.certs, cert)
		return nil
	}
	for range entries {
		tag := r.Int32()
		r.Take(int(uint16(r.Int16())))
		r.Take(8)
		certs := int32(1)
		if tag == 1 {
			sealed := r.Take(int(r.Int32()))
			certs = r.Int32()
			if r.Bad {
				return c, errJKS
			}
			key, err := openJKSKey(sealed, keyPassword)
			if err != nil {
				return c, fmt.Errorf("private key: %w", err)
			}
			c.keys = append(c.keys, key)
		} else if tag != 2 {
			return c, errJKS
		}
		for i := range certs {
			if err := certificate(); err != nil {
				return c, err
			}
			if i == 0 {
				c.trusted = append(c.trusted, c.certs[len(c.certs)-1])
			}
		}
	}
	if r.Bad {
		return c, errJKS
	}
	return c, nil
}

// openJKSKey decrypts a private key: the data are a salt of 20 bytes, the key XOR a stream of
// SHA-1(password, previous block), and SHA-1(password, key).
func openJKSKey(sealed []byte, password string) (crypto.Signer, error) {
	if password == "" {
		return nil, errors.New("it is encrypted; set ssl.keystore.password or ssl.key.password")
	}
	var e encryptedKey
	if _, err := asn1.Unmarshal(sealed, &e); err != nil || len(e.Data) < 2*sha1.Size {
		return nil, errJKS
	}
	chars := javaChars(password)
	digest := func(b []byte) []byte {
		h := sha1.New()
		h.Write(chars)
		h.Write(b)
		return h.Sum(nil)
	}
	block, data, sum := e.Data[:sha1.Size], e.Data[sha1.Size:len(e.Data)-sha1.Size], e.Data[len(e.Data)-sha1.Size:]
	plain := make([]byte, 0, len(data))
	for len(data) > 0 {
		block = digest(block)
		n := min(len(data), len(block))
		for i := range n {
			plain = append(plain, data[i]^block[i])
		}
		data = data[n:]
	}
	if subtle.ConstantTimeCompare(digest(plain), sum) == 0 {
		return nil, errPassword
	}
	key, err := x509.ParsePKCS8PrivateKey(plain)
	if err != nil {
		return nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a key of type %T cannot sign", key)
	}
	return signer, nil
}

// javaChars returns a password as Java's char array, big-endian.
func javaChars(s string) []byte {
	var b []byte
	for _, u := range utf16.Encode([]rune(s)) {
		b = binary.BigEndian.AppendUint16(b, u)
	}
	return b
}
