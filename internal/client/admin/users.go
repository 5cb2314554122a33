// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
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

// SetPassword sets the password for all of the user's mechanisms, and keeps their iterations.
// It sends a request for each, because a request may name a user only once.
func (u User) SetPassword(ctx context.Context, to kmsg.Requestor, password string) error {
	ctx, cancel := client.Uninterrupted(ctx) // The former password would stay valid for the other mechanism.
	defer cancel()
	for _, c := range u.Credentials {
		if err := c.Mechanism.SetPassword(ctx, to, u.Name, password, max(c.Iterations, client.MinScramIterations)); err != nil {
			return err
		}
	}
	return nil
}

// Delete deletes the user's credentials, with a request for each. The user's ACLs and quotas stay.
func (u User) Delete(ctx context.Context, to kmsg.Requestor) error {
	ctx, cancel := client.Uninterrupted(ctx)
	defer cancel()
	for _, c := range u.Credentials {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		req.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: u.Name, Mechanism: c.Mechanism.Code}}
		if err := client.AlterScram(ctx, to, req); err != nil {
			return err
		}
	}
	return nil
}
