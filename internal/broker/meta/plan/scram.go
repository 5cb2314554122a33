// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/extension"
)

// The iterations that SCRAM credentials may have.
const (
	minScramIterations = 4096
	maxScramIterations = 16384
)

// scramHashes are the hash functions of the SCRAM mechanisms, by Kafka's code.
var scramHashes = map[int8]func() hash.Hash{1: sha256.New, 2: sha512.New}

// scramChange is one deletion or upsertion.
type scramChange struct {
	meta.ScramUser
	upsert *kmsg.AlterUserSCRAMCredentialsRequestUpsertion // nil: a deletion
}

// AlterSCRAMCredentials decides on an AlterUserScramCredentials request. Users are independent of each
// other, and each may appear once. As in Kafka, the response has those that were refused last.
//
// Differs from Kafka: with extension.TagAllMechanisms a user may appear once for each mechanism. A client that is killed between
// two requests would leave the former password valid for one of them.
func AlterSCRAMCredentials(
	img *meta.Image, req *kmsg.AlterUserSCRAMCredentialsRequest,
) ([]meta.Record, *kmsg.AlterUserSCRAMCredentialsResponse) {
	resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	var changes []scramChange
	for _, d := range req.Deletions {
		changes = append(changes, scramChange{meta.ScramUser{Name: d.Name, Mechanism: d.Mechanism}, nil})
	}
	for i := range req.Upsertions {
		u := &req.Upsertions[i]
		changes = append(changes, scramChange{meta.ScramUser{Name: u.Name, Mechanism: u.Mechanism}, u})
	}
	byUser := map[string][]scramChange{}
	for _, c := range changes {
		byUser[c.Name] = append(byUser[c.Name], c)
	}

	var records []meta.Record
	var refused []kmsg.AlterUserSCRAMCredentialsResponseResult
	allMechanisms := extension.Has(&req.UnknownTags, extension.TagAllMechanisms)
	for _, n := range uniqueNames(changes, func(c scramChange) string { return c.Name }) {
		r := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		r.User = n.name
		ofUser, err := alterScramUser(img, byUser[n.name], allMechanisms)
		r.ErrorCode, r.ErrorMessage = answer(err)
		if err != nil {
			refused = append(refused, r)
			continue
		}
		records = append(records, ofUser...)
		resp.Results = append(resp.Results, r)
	}
	resp.Results = append(resp.Results, refused...)
	return records, resp
}

// alterScramUser returns a record for each change of one user, or refuses them all.
func alterScramUser(img *meta.Image, changes []scramChange, allMechanisms bool) (records []meta.Record, err error) {
	for i, c := range changes {
		sameMechanism := func(earlier scramChange) bool { return earlier.Mechanism == c.Mechanism }
		if i > 0 && (!allMechanisms || slices.ContainsFunc(changes[:i], sameMechanism)) {
			return nil, fail(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
		}

		record, err := alterScram(img, c)
		if err != nil {
			return nil, err
		}
		records = append(records, record)
	}
	return records, nil
}

func alterScram(img *meta.Image, c scramChange) (meta.Record, error) {
	newHash, known := scramHashes[c.Mechanism]
	switch {
	case c.Name == "":
		return nil, fail(kerr.UnacceptableCredential, "Username must not be empty")
	case !known:
		return nil, fail(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	case c.upsert == nil && img.Scram(c.Name, c.Mechanism) == nil:
		return nil, fail(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
	case c.upsert == nil:
		return meta.RemoveScramRecord{ScramUser: c.ScramUser}, nil
	case c.upsert.Iterations < minScramIterations:
		return nil, fail(kerr.UnacceptableCredential, "Too few iterations")
	case c.upsert.Iterations > maxScramIterations:
		return nil, fail(kerr.UnacceptableCredential, "Too many iterations")
	case len(c.upsert.SaltedPassword) == 0:
		return nil, fail(kerr.UnacceptableCredential, "The salted password must not be empty")
	}
	credential := NewScram(newHash, c.upsert.Salt, c.upsert.SaltedPassword, c.upsert.Iterations)
	return meta.ScramRecord{ScramUser: c.ScramUser, Scram: credential}, nil
}

// NewScram computes the credential that a server keeps of a salted password (RFC 5802, section 3).
func NewScram(newHash func() hash.Hash, salt, saltedPassword []byte, iterations int32) meta.Scram {
	key := func(name string) []byte {
		h := hmac.New(newHash, saltedPassword)
		h.Write([]byte(name))
		return h.Sum(nil)
	}
	stored := newHash()
	stored.Write(key("Client Key"))
	return meta.Scram{Salt: salt, StoredKey: stored.Sum(nil), ServerKey: key("Server Key"), Iterations: iterations}
}
