// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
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
