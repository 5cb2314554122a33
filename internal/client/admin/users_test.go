// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	. "gregor/internal/client/admin"
	"gregor/internal/testing/assert"
)

func TestUsers(t *testing.T) {
	f := start(t)
	sha256, sha512 := client.Mechanisms[0], client.Mechanisms[1]
	listed := func() (lines []string) {
		users, err := ListUsers(f.ctx, f.cl)
		f.check(err)
		for _, u := range users {
			for _, c := range u.Credentials {
				lines = append(lines, fmt.Sprint(u.Name, " ", c.Mechanism.Name, " ", c.Iterations))
			}
		}
		return lines
	}
	f.check(NewUser("bob", sha256, sha512).SetPassword(f.ctx, f.cl, "first"))
	f.check(sha512.SetPassword(f.ctx, f.cl, "ann", "first", 8192))
	all := []string{"ann SCRAM-SHA-512 8192", "bob SCRAM-SHA-256 4096", "bob SCRAM-SHA-512 4096"}
	assert.Equal(t, "users", listed(), all)

	ann, _, err := FindUser(f.ctx, f.cl, "ann")
	f.check(err)
	f.check(ann.SetPassword(f.ctx, f.cl, "second"))
	assert.Equal(t, "users after a new password", listed(), all)

	bob, _, err := FindUser(f.ctx, f.cl, "bob")
	f.check(err)
	f.check(bob.Delete(f.ctx, f.cl))
	assert.Equal(t, "users without bob", listed(), all[:1])
	_, found, err := FindUser(f.ctx, f.cl, "bob")
	f.check(err)
	assert.Equal(t, "bob is found", found, false)
	isError(t, "deleting bob again", bob.Delete(f.ctx, f.cl), kerr.ResourceNotFound)

	f.Fail(kmsg.DescribeUserSCRAMCredentials, kerr.ClusterAuthorizationFailed, 1)
	_, _, err = FindUser(f.ctx, f.cl, "ann")
	isError(t, "finding a user without the right", err, kerr.ClusterAuthorizationFailed)
}

// dyingClient passes on a number of requests, and none after those. Without tags, the broker treats them as Kafka does.
type dyingClient struct {
	to          kmsg.Requestor
	requests    int
	withoutTags bool
}

func (d *dyingClient) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if d.requests == 0 {
		return nil, errors.New("killed")
	}
	d.requests--
	if d.withoutTags {
		req.(*kmsg.AlterUserSCRAMCredentialsRequest).UnknownTags = kmsg.Tags{}
	}
	return d.to.Request(ctx, req)
}

func TestInterruptedChangesOfAUser(t *testing.T) {
	f := start(t)
	ann := NewUser("ann", client.Mechanisms...)
	stored := func() (iterations []int32) {
		user, _, err := FindUser(f.ctx, f.cl, "ann")
		f.check(err)
		for _, c := range user.Credentials {
			iterations = append(iterations, c.Iterations)
		}
		return iterations
	}
	// The iterations show which mechanisms have the new password.
	renewed := User{"ann", []Credential{{client.Mechanisms[0], 5000}, {client.Mechanisms[1], 5000}}}

	f.check(ann.SetPassword(f.ctx, f.cl, "old"))
	f.check(renewed.SetPassword(f.ctx, &dyingClient{to: f.cl, requests: 1}, "new"))
	assert.Equal(t, "after one request for a password", stored(), []int32{5000, 5000})
	f.check(ann.Delete(f.ctx, &dyingClient{to: f.cl, requests: 1}))
	assert.Equal(t, "credentials after one request for a deletion", len(stored()), 0)

	asKafka := func(requests int) kmsg.Requestor { return &dyingClient{f.cl, requests, true} }
	const remains = "the former password may still be valid for SCRAM-SHA-512, so repeat this: killed"
	f.check(ann.SetPassword(f.ctx, f.cl, "old"))
	assert.Equal(t, "Kafka: the error of half a password", fmt.Sprint(renewed.SetPassword(f.ctx, asKafka(2), "new")), remains)
	f.check(renewed.SetPassword(f.ctx, asKafka(3), "new"))
	assert.Equal(t, "Kafka: after the second run", stored(), []int32{5000, 5000})
	assert.Equal(t, "Kafka: the error of half a deletion", fmt.Sprint(ann.Delete(f.ctx, asKafka(2))), remains)
	f.check(ann.Delete(f.ctx, asKafka(3)))
	assert.Equal(t, "Kafka: credentials after the second deletion", len(stored()), 0)
}
