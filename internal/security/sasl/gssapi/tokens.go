// SPDX-License-Identifier: Apache-2.0

// Package gssapi has both sides of SASL logins with Kerberos (RFC 4752), without a security layer: as in
// Kafka, only TLS protects the requests that follow. No error contains a key.
package gssapi

import (
	"bytes"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	gss "github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// A context token begins with the object identifier of Kerberos and its type (RFC 4121, 4.1).
const (
	kerberosOID = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"
	requestType = "\x01\x00" // AP-REQ
	replyType   = "\x02\x00" // AP-REP
)

// The authenticator's checksum carries the flags of the context (RFC 4121, 4.1.1).
const (
	checksumBytes = 24
	flagsOffset   = 20
	flagMutual    = 2
	flagIntegrity = 32
)

// The flags of a wrap token (RFC 4121, 4.2.2).
const (
	sentByAcceptor = 1
	acceptorSubkey = 4
)

// noSecurityLayer is the bit of the only layer that is offered and chosen (RFC 4752, 3.3).
const noSecurityLayer = 1

// encryptionTypes are those of AES. RFC 6649 and RFC 8429 deprecate DES, 3DES and RC4.
var encryptionTypes = []int32{
	etypeID.AES256_CTS_HMAC_SHA1_96,
	etypeID.AES128_CTS_HMAC_SHA1_96,
	etypeID.AES256_CTS_HMAC_SHA384_192,
	etypeID.AES128_CTS_HMAC_SHA256_128,
}

func checkEncryptionType(id int32) error {
	if !slices.Contains(encryptionTypes, id) {
		return fmt.Errorf("encryption type %d is not supported; use AES", id)
	}
	return nil
}

func frame(tokenType string, message []byte) []byte {
	return asn1tools.AddASNAppTag(append([]byte(kerberosOID+tokenType), message...), 0)
}

// unframe decodes the message of a context token.
func unframe(tokenType string, token []byte, into decoder) error {
	var outer asn1.RawValue
	rest, err := asn1.Unmarshal(token, &outer)
	message, ok := bytes.CutPrefix(outer.Bytes, []byte(kerberosOID+tokenType))
	if err != nil || !ok || len(rest) > 0 || outer.Class != asn1.ClassApplication || outer.Tag != 0 || !decode(message, into) {
		return errors.New("the message is not the expected Kerberos token")
	}
	return nil
}

type decoder interface{ Unmarshal([]byte) error }

// decode tells whether b is well formed. The library's decoders panic on some truncated input, and
// their errors quote the input, which may be keys.
func decode(b []byte, into decoder) (ok bool) {
	defer func() { _ = recover() }()
	return into.Unmarshal(b) == nil
}

func decrypt(data types.EncryptedData, key types.EncryptionKey, usage uint32, into decoder) error {
	if err := checkEncryptionType(key.KeyType); err != nil {
		return err
	}
	const shortest = 16 + 24 // a confounder and the longest checksum; the library does not check
	if len(data.Cipher) >= shortest {
		if plain, err := crypto.DecryptEncPart(data, key, usage); err == nil && decode(plain, into) {
			return nil
		}
	}
	return errors.New("it is damaged, or encrypted with another key")
}

func wrapUsage(flags byte) uint32 {
	if flags&sentByAcceptor != 0 {
		return keyusage.GSSAPI_ACCEPTOR_SEAL
	}
	return keyusage.GSSAPI_INITIATOR_SEAL
}

// wrapLayer returns the signed message that offers or chooses no security layer.
func wrapLayer(key types.EncryptionKey, flags byte, sequence int64) ([]byte, error) {
	t := gss.WrapToken{Flags: flags, SndSeqNum: uint64(uint32(sequence)), Payload: []byte{noSecurityLayer, 0, 0, 0}}
	if err := t.SetCheckSum(key, wrapUsage(flags)); err != nil {
		return nil, err
	}
	t.EC = uint16(len(t.CheckSum))
	return t.Marshal()
}

// checkLayer verifies the peer's message of that kind. An authorization id in it is ignored, as in
// SaslServerCallbackHandler.java.
func checkLayer(token []byte, key types.EncryptionKey, fromAcceptor bool) error {
	var t gss.WrapToken
	if t.Unmarshal(token, fromAcceptor) != nil || len(t.Payload) < 4 {
		return errors.New("the message is not a wrap token with a security layer")
	}
	// The sender may have rotated what follows the header (RFC 4121, 4.2.5).
	body := token[gss.HdrLen:]
	rotation := int(t.RRC) % len(body)
	body = slices.Concat(body[rotation:], body[:rotation])
	t.Payload, t.CheckSum = body[:len(t.Payload)], body[len(t.Payload):]
	if ok, _ := t.Verify(key, wrapUsage(t.Flags)); !ok {
		return errors.New("the checksum of the wrap token is wrong")
	}
	if t.Payload[0]&noSecurityLayer == 0 {
		return errors.New("the peer requires a SASL security layer; use TLS instead")
	}
	return nil
}
