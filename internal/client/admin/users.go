// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/protocol/extension"
)

// User is a user who logs in by SCRAM.
type User struct {
	Name        string
	Credentials []Credential
}

// Credential says how a user's password is stored for one mechanism.
type Credential struct {
	Mechanism  client.Mechanism
	Iterations int32
}

// DescribeUsers returns those of the named users that exist; without names, all users. They are in the broker's order.
func DescribeUsers(ctx context.Context, to kmsg.Requestor, names ...string) ([]User, error) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	// An empty list also means all users. Kafka does not answer a null list if it denies the request.
	req.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{}
	for _, name := range names {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	if err := client.CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var users []User
	for _, result := range resp.Results {
		err := client.CodeError(result.ErrorCode, result.ErrorMessage)
		if errors.Is(err, kerr.ResourceNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		user := User{Name: result.User}
		for _, info := range result.CredentialInfos {
			i := slices.IndexFunc(client.Mechanisms, func(m client.Mechanism) bool { return m.Code == info.Mechanism })
			if i >= 0 {
				user.Credentials = append(user.Credentials, Credential{Mechanism: client.Mechanisms[i], Iterations: info.Iterations})
			}
		}
		users = append(users, user)
	}
	return users, nil
}

// ListUsers returns all users in the order of their names.
func ListUsers(ctx context.Context, to kmsg.Requestor) ([]User, error) {
	users, err := DescribeUsers(ctx, to)
	slices.SortFunc(users, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	return users, err
}

// FindUser returns a user and whether it exists.
func FindUser(ctx context.Context, to kmsg.Requestor, name string) (User, bool, error) {
	users, err := DescribeUsers(ctx, to, name)
	if err != nil || len(users) == 0 {
		return User{}, false, err
	}
	return users[0], true, nil
}

// NewUser returns a user that SetPassword then creates.
func NewUser(name string, mechanisms ...client.Mechanism) User {
	user := User{Name: name}
	for _, m := range mechanisms {
		user.Credentials = append(user.Credentials, Credential{Mechanism: m, Iterations: client.MinScramIterations})
	}
	return user
}

// SetPassword sets the password for all of the user's mechanisms, and keeps their iterations. In Gregor that is one change.
// Kafka takes a request for each mechanism, in the order of the credentials.
func (u User) SetPassword(ctx context.Context, to kmsg.Requestor, password string) error {
	ctx, cancel := client.Uninterrupted(ctx) // The former password would stay valid for the other mechanism.
	defer cancel()

	req := allMechanismsRequest()
	for _, c := range u.Credentials {
		upsertion := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: u.Name, Mechanism: c.Mechanism.Code, Iterations: max(c.Iterations, client.MinScramIterations), Salt: client.NewSalt(),
		}
		salted, err := c.Mechanism.SaltedPassword(password, upsertion.Salt, upsertion.Iterations)
		if err != nil {
			return err
		}
		upsertion.SaltedPassword = salted
		req.Upsertions = append(req.Upsertions, upsertion)
	}
	if err := client.AlterScram(ctx, to, req); !errors.Is(err, kerr.DuplicateResource) {
		return err
	}

	for i, c := range u.Credentials {
		err := client.AlterScram(ctx, to, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: req.Upsertions[i : i+1]})
		if err != nil {
			return c.mayRemain(err)
		}
	}
	return nil
}

// Delete deletes the user's credentials, in one change where SetPassword makes one. The user's ACLs and quotas stay.
// The error is kerr.ResourceNotFound only if none of the credentials exists.
func (u User) Delete(ctx context.Context, to kmsg.Requestor) error {
	ctx, cancel := client.Uninterrupted(ctx)
	defer cancel()

	req := allMechanismsRequest()
	for _, c := range u.Credentials {
		req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: u.Name, Mechanism: c.Mechanism.Code})
	}
	result := client.AlterScram(ctx, to, req)
	if !errors.Is(result, kerr.DuplicateResource) && !errors.Is(result, kerr.ResourceNotFound) {
		return result
	}

	deleted := false
	for i, c := range u.Credentials {
		result = client.AlterScram(ctx, to, &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: req.Deletions[i : i+1]})
		if result != nil && !errors.Is(result, kerr.ResourceNotFound) {
			return c.mayRemain(result)
		}
		deleted = deleted || result == nil
	}
	if deleted {
		return nil
	}
	return result
}

func allMechanismsRequest() *kmsg.AlterUserSCRAMCredentialsRequest {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.UnknownTags.Set(extension.TagAllMechanisms, nil)
	return req
}

func (c Credential) mayRemain(err error) error {
	return fmt.Errorf("the former password may still be valid for %s, so repeat this: %w", c.Mechanism.Name, err)
}
