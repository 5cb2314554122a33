// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"hash"
	"strings"
)

// parsePEM reads all certificates and private keys of a text: PKCS#8, encrypted or not, PKCS#1 and
// SEC1.
func parsePEM(b []byte, password string) (contents, error) {
	var c contents
	for {
		var block *pem.Block
		block, b = pem.Decode(b)
		if block == nil {
			break
		}
		switch {
		case block.Type == "CERTIFICATE" || block.Type == "TRUSTED CERTIFICATE" || block.Type == "X509 CERTIFICATE":
			cert, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				return c, fmt.Errorf("certificate %d: %w", len(c.certs)+1, err)
			}
			c.certs = append(c.certs, cert)
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			key, err := parseKey(block, password)
			if err != nil {
				return c, fmt.Errorf("private key: %w", err)
			}
			c.keys = append(c.keys, key)
		}
	}
	if len(c.certs) == 0 && len(c.keys) == 0 {
		return c, errors.New("there is no certificate in PEM form")
	}
	c.trusted = c.certs
	return c, nil
}

func parseKey(block *pem.Block, password string) (crypto.Signer, error) {
	if block.Headers["DEK-Info"] != "" {
		return nil, errors.New("this form of encryption is not supported; convert the key with openssl pkcs8 -topk8")
	}
	der := block.Bytes
	if block.Type == "ENCRYPTED PRIVATE KEY" {
		if password == "" {
			return nil, errors.New("it is encrypted; set ssl.key.password")
		}
		var err error
		if der, err = decryptPBES2(der, password); err != nil {
			return nil, err
		}
	}
	var key any
	var err error
	switch block.Type {
	case "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(der)
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(der)
	default:
		key, err = x509.ParsePKCS8PrivateKey(der)
	}
	if err != nil {
		if block.Type == "ENCRYPTED PRIVATE KEY" {
			return nil, errPassword
		}
		return nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a key of type %T cannot sign", key)
	}
	return signer, nil
}

// The structures of PKCS#8 encryption by PBES2 (RFC 8018, appendix A).
type (
	encryptedKey struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	pbes2Params struct {
		Derivation pkix.AlgorithmIdentifier
		Cipher     pkix.AlgorithmIdentifier
	}
	pbkdf2Params struct {
		Salt       []byte
		Iterations int
		KeyLength  int                      `asn1:"optional"`
		Hash       pkix.AlgorithmIdentifier `asn1:"optional"`
	}
)

// maxIterations bounds the time to read a damaged file.
const maxIterations = 10_000_000

const (
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBKDF2 = "1.2.840.113549.1.5.12"
)

var pbkdf2Hashes = map[string]func() hash.Hash{
	"":                    sha1.New,
	"1.2.840.113549.2.7":  sha1.New,
	"1.2.840.113549.2.9":  sha256.New,
	"1.2.840.113549.2.10": sha512.New384,
	"1.2.840.113549.2.11": sha512.New,
}

var pbes2Ciphers = map[string]struct {
	keyLength int
	make      func(key []byte) (cipher.Block, error)
}{
	"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher},
	"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
	"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
	"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
}

// decryptPBES2 decrypts a PKCS#8 key.
func decryptPBES2(der []byte, password string) ([]byte, error) {
	var e encryptedKey
	var scheme pbes2Params
	var derivation pbkdf2Params
	var iv []byte
	if _, err := asn1.Unmarshal(der, &e); err != nil {
		return nil, fmt.Errorf("read the encrypted key: %w", err)
	}
	unsupported := func(what asn1.ObjectIdentifier) error {
		return fmt.Errorf("encryption %s is not supported; encrypt the key again with openssl pkcs8 -topk8 -v2 aes256", what)
	}
	if e.Algorithm.Algorithm.String() != oidPBES2 {
		return nil, unsupported(e.Algorithm.Algorithm)
	}
	if _, err := asn1.Unmarshal(e.Algorithm.Parameters.FullBytes, &scheme); err != nil {
		return nil, fmt.Errorf("read the encrypted key: %w", err)
	}
	if scheme.Derivation.Algorithm.String() != oidPBKDF2 {
		return nil, unsupported(scheme.Derivation.Algorithm)
	}
	if _, err := asn1.Unmarshal(scheme.Derivation.Parameters.FullBytes, &derivation); err != nil {
		return nil, fmt.Errorf("read the encrypted key: %w", err)
	}
	newHash, ok := pbkdf2Hashes[derivation.Hash.Algorithm.String()]
	if !ok {
		return nil, unsupported(derivation.Hash.Algorithm)
	}
	c, ok := pbes2Ciphers[scheme.Cipher.Algorithm.String()]
	if !ok {
		return nil, unsupported(scheme.Cipher.Algorithm)
	}
	if _, err := asn1.Unmarshal(scheme.Cipher.Parameters.FullBytes, &iv); err != nil {
		return nil, fmt.Errorf("read the encrypted key: %w", err)
	}
	if derivation.Iterations < 1 || derivation.Iterations > maxIterations {
		return nil, fmt.Errorf("read the encrypted key: %d iterations", derivation.Iterations)
	}
	key, err := pbkdf2.Key(newHash, password, derivation.Salt, derivation.Iterations, c.keyLength)
	if err != nil {
		return nil, err
	}
	block, err := c.make(key)
	if err != nil {
		return nil, err
	}
	size := block.BlockSize()
	if len(iv) != size || len(e.Data) == 0 || len(e.Data)%size != 0 {
		return nil, errors.New("read the encrypted key: the length is wrong")
	}
	plain := make([]byte, len(e.Data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, e.Data)
	padding := int(plain[len(plain)-1])
	if padding < 1 || padding > size {
		return nil, errPassword
	}
	for _, p := range plain[len(plain)-padding:] {
		if int(p) != padding {
			return nil, errPassword
		}
	}
	return plain[:len(plain)-padding], nil
}
