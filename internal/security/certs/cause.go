// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"gregor/internal/base/sockerr"
)

// HandshakeError is the error of a connection that this side opened. Its text is the cause.
type HandshakeError struct{ Err error }

func (e *HandshakeError) Error() string {
	cause := Cause(e.Err)
	if cause == "" {
		cause = "the peer has closed the connection"
	}
	return "TLS handshake: " + cause
}

func (e *HandshakeError) Unwrap() error { return e.Err }

// Cause explains a failed handshake, seen from this side. It returns "" if the connection was only
// closed, as load balancers and port checks do.
func Cause(err error) string {
	var record tls.RecordHeaderError
	var unknown x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	var name x509.HostnameError
	switch {
	case errors.As(err, &record):
		return "the peer does not use TLS; its security.protocol may be PLAINTEXT or SASL_PLAINTEXT"
	case errors.As(err, &unknown):
		return unknownAuthorityCause(unknown)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Sprintf("the peer's certificate%s is valid from %s to %s only", describe(invalid.Cert),
			invalid.Cert.NotBefore.Format(time.DateOnly), invalid.Cert.NotAfter.Format(time.DateOnly))
	case errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage:
		return "the extended key usage of the peer's certificate" + describe(invalid.Cert) + " does not allow it; nodes need serverAuth and clientAuth"
	case errors.As(err, &name):
		return fmt.Sprintf("the peer's certificate%s has not the name %s; it has %s", describe(name.Certificate), name.Host, strings.Join(altNames(name.Certificate), ", "))
	case errors.Is(err, io.EOF), sockerr.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE),
		errors.Is(err, net.ErrClosed), errors.Is(err, os.ErrDeadlineExceeded):
		return ""
	}
	text := err.Error()
	for _, c := range causes {
		if strings.Contains(text, c.text) {
			return c.cause
		}
	}
	return text
}

// unknownAuthorityCause tells a missing authority from one that is there and whose signature is refused.
func unknownAuthorityCause(err x509.UnknownAuthorityError) string {
	// The error has the reason for which it refused a candidate only in its text.
	_, hint, hasCandidate := strings.Cut(err.Error(), "possibly because of ")
	certificate := "the peer's certificate" + describe(err.Cert)
	switch {
	case isUncheckable(err):
		return "the signature of " + certificate + " cannot be checked: " + uncheckableSignature(err.Cert)
	case !hasCandidate:
		return "the trust store has no authority for " + certificate
	case strings.Contains(hint, "insecure algorithm"):
		return fmt.Sprintf("%s has a signature by %v, which is insecure; issue it again with SHA-256", certificate, err.Cert.SignatureAlgorithm)
	case strings.Contains(hint, "cannot sign this kind"):
		return "the issuer of " + certificate + " is no authority: it needs CA:true and the key usage keyCertSign"
	case strings.Contains(hint, "verification"):
		return "the trust store has no authority for " + certificate + ", only one of the same name, which has another key"
	}
	return "the signature of " + certificate + " is refused: " + strings.TrimSuffix(hint, ")")
}

func isUncheckable(err x509.UnknownAuthorityError) bool {
	return err.Cert != nil && err.Cert.SignatureAlgorithm == x509.UnknownSignatureAlgorithm
}

// explainSignature adds the remedy to an error about a signature that cannot be checked.
func explainSignature(err error) error {
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && isUncheckable(unknown) {
		return fmt.Errorf("%w: %s", err, uncheckableSignature(unknown.Cert))
	}
	return err
}

// causes explain errors that have no type, by a part of their text.
var causes = []struct{ text, cause string }{
	{"didn't provide a certificate", "the client has no certificate, which ssl.client.auth=required demands, or only one with a DSA, Ed448 or RSASSA-PSS key"},
	{"unsupported public key", "the peer's certificate has a key that cannot be used; " + supportedKeys},
	{"unsupported type of public key", "the peer's certificate has a key that cannot be used; " + supportedKeys},
	{"unsupported versions", "the client supports none of ssl.enabled.protocols"},
	{"no cipher suite supported", "the client supports none of the cipher suites"},
	// What follows was sent by the peer. Java sends the first for all reasons.
	{"remote error: tls: unknown certificate", notAccepted},
	{"remote error: tls: bad certificate", notAccepted},
	{"remote error: tls: expired certificate", "the peer does not accept this node's certificate, because it has expired"},
	{"remote error: tls: certificate required", "the peer demands a certificate, and ssl.keystore is not set"},
	{"remote error: tls: protocol version", "the peer does not support the TLS version"},
	{"remote error: tls: handshake failure", "the peer accepts none of the cipher suites, or demands a certificate, or has a DSA, Ed448 or RSASSA-PSS key"},
}

const notAccepted = "the peer does not accept this node's certificate: its trust store lacks the authority, or the certificate lacks the name by which the peer connects"

func describe(c *x509.Certificate) string {
	if c == nil {
		return ""
	}
	issuer := &x509.Certificate{RawSubject: c.RawIssuer, Subject: c.Issuer}
	return fmt.Sprintf(" (%s, issued by %s)", Subject(c), Subject(issuer))
}
