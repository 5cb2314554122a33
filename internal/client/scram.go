// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"hash"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Mechanism is one of the SCRAM mechanisms.
type Mechanism struct {
	Name string
	Code int8 // in Kafka's protocol
	Hash func() hash.Hash
}

// Mechanisms are all SCRAM mechanisms.
var Mechanisms = []Mechanism{{"SCRAM-SHA-256", 1, sha256.New}, {"SCRAM-SHA-512", 2, sha512.New}}

// The iterations that brokers accept.
const (
	MinScramIterations = 4096
	MaxScramIterations = 16384
)

// ScramMechanism finds a mechanism by its name.
func ScramMechanism(name string) (Mechanism, bool) {
	for _, m := range Mechanisms {
		if m.Name == name {
			return m, true
		}
	}
	return Mechanism{}, false
}

// NewSalt returns a random salt.
func NewSalt() []byte {
	salt := make([]byte, 24)
	rand.Read(salt) // It never fails.
	return salt
}

// SaltedPassword is what brokers get in the place of a password (RFC 5802).
func (m Mechanism) SaltedPassword(password string, salt []byte, iterations int32) ([]byte, error) {
	return pbkdf2.Key(m.Hash, password, salt, int(iterations), m.Hash().Size())
}

// SetPassword sets a user's password for one mechanism.
func (m Mechanism) SetPassword(ctx context.Context, to kmsg.Requestor, user, password string, iterations int32) error {
	u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	u.Name = user
	u.Mechanism = m.Code
	u.Iterations = iterations
	u.Salt = NewSalt()
	var err error
	if u.SaltedPassword, err = m.SaltedPassword(password, u.Salt, iterations); err != nil {
		return err
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Upsertions = append(req.Upsertions, u)
	return AlterScram(ctx, to, req)
}

// AlterScram sends a request to change credentials, and returns the first error of the response.
func AlterScram(ctx context.Context, to kmsg.Requestor, req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	for _, r := range resp.Results {
		if err := CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}
