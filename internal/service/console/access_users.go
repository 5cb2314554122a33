// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
)

type userRow struct {
	Name              string
	Mechanisms, Roles []string `find:""`
	Entries           int
	Super             bool
}

func listUsers(c *call, _ none) (rows []userRow, err error) {
	users, err := c.admin().DescribeUserSCRAMs(c.ctx)
	if err != nil {
		return nil, err
	}
	entries, policy, err := c.accessPolicy()
	if err != nil && c.explain(err).Status != http.StatusNotImplemented {
		return nil, err
	}
	counts, roles := map[string]int{}, map[string][]string{}
	for _, e := range entries {
		counts[e.Principal]++
		if e.IsBinding() && e.Permission == acl.Allow {
			roles[e.Principal] = append(roles[e.Principal], strings.TrimPrefix(e.Name, acl.RolePrefix))
		}
	}
	for _, u := range users.Sorted() {
		principal := "User:" + u.User
		row := userRow{u.User, nil, roles[principal], counts[principal], policy != nil && slices.Contains(policy.SuperUsers, principal)}
		for _, credential := range u.CredInfos {
			row.Mechanisms = append(row.Mechanisms, credential.Mechanism.String())
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// credentialsOf refuses a user that does not exist but should, and the reverse.
func (c *call) credentialsOf(name string, exists bool) ([]kadm.CredInfo, error) {
	users, err := c.admin().DescribeUserSCRAMs(c.ctx)
	if _, found := users[name]; found && !exists {
		return nil, invalid("The user %s exists already.", name)
	} else if !found && exists {
		return nil, cmp.Or(err, notFound("There is no user %.300s.", name))
	}
	return users[name].CredInfos, err
}

func saveUser(c *call, in struct {
	Name, Password string
	Exists         bool
}) (*plan, error) {
	if in.Name == "" || in.Password == "" {
		return nil, invalid("A user needs a name and a password.")
	}
	credentials, err := c.credentialsOf(in.Name, in.Exists)
	p := &plan{Summary: "Replaces the password of " + in.Name + ".", Warning: "Clients with the old password cannot connect again.", Command: diagnose.Command("user password", in.Name), Done: "Changed the password."}
	if !in.Exists {
		p = &plan{Summary: "Adds " + in.Name + " for SCRAM-SHA-256 and SCRAM-SHA-512.", Command: diagnose.Command("user add", in.Name), Done: "Added " + in.Name + "."}
		credentials = []kadm.CredInfo{{Mechanism: kadm.ScramSha256}, {Mechanism: kadm.ScramSha512}}
	}
	p.apply = func() (err error) {
		for _, old := range credentials {
			if m, ok := client.ScramMechanism(old.Mechanism.String()); ok {
				err = cmp.Or(err, m.SetPassword(c.ctx, c.client(), in.Name, in.Password, max(old.Iterations, client.MinScramIterations)))
			}
		}
		return err
	}
	return p, err
}

func deleteUser(c *call, in struct{ Name string }) (*plan, error) {
	credentials, err := c.credentialsOf(in.Name, true)
	p := &plan{Summary: "Deletes the password of " + in.Name + ". The user's ACLs and quotas remain.", Confirm: in.Name, Command: diagnose.Command("user delete", in.Name), Done: "Deleted " + in.Name + "."}
	if c.person.Principal == "User:"+in.Name {
		p.Warning = "This is your own user. You cannot log in afterwards."
	}
	p.apply = func() (err error) {
		for _, old := range credentials { // a request may name a user only once
			deletion := []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: in.Name, Mechanism: int8(old.Mechanism)}}
			err = cmp.Or(err, client.AlterScram(c.ctx, c.client(), &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: deletion}))
		}
		return err
	}
	return p, err
}

// userNames asks only with the right, since a refusal would be audited.
func userNames(c *call) (found []match) {
	if !c.visible().Cluster {
		return nil
	}
	users, _ := c.admin().DescribeUserSCRAMs(c.ctx) // the screen reports errors
	for name := range users {
		found = append(found, match{"User", name, []string{"access", "users"}})
	}
	return found
}
