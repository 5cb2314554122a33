// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strings"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// Credentials sets the declared password for the credentials of User, in their order, or deletes them.
type Credentials struct {
	User   admin.User
	Delete bool
}

const passwordIsLost = "the cluster does not reveal the present password"

// credentials gives all mechanisms of a user the same password, also undeclared ones, or the old one would stay valid.
func (p *planner) credentials(want manifest.Principal, change *Change) (details []string) {
	have, exists := p.state.Users[want.Name]
	user := admin.NewUser(strings.TrimPrefix(want.Name, manifest.UserPrefix), missingMechanisms(want, have)...)
	switch {
	case want.Absent && exists:
		p.Credentials = append(p.Credentials, Credentials{User: have, Delete: true})
		change.cannotBeUndone(passwordIsLost)
		return []string{"- password"}
	case want.Absent:
		return nil
	case want.PasswordFile == "":
		for _, c := range user.Credentials {
			p.Warnings.Addf(want.Line, "user %s cannot log in by %s until it gets a passwordFile", user.Name, c.Mechanism.Name)
		}
		return nil
	}

	var untried, refused []admin.Credential
	for _, c := range have.Credentials {
		if accepted, tried := p.state.Logins[want.Name][c.Mechanism.Name]; !tried {
			untried = append(untried, c)
		} else if !accepted {
			refused = append(refused, c)
		}
	}

	// Mechanisms that cannot be tried are set first. So a login by another one shows that a previous run has set them.
	if len(refused) == 0 && len(untried) < len(have.Credentials) {
		untried = nil
	}
	for _, c := range untried {
		details = append(details, "? password for "+c.Mechanism.Name+" (unknown whether it differs)")
	}
	for _, c := range refused {
		details = append(details, "~ password for "+c.Mechanism.Name)
	}
	for _, c := range user.Credentials {
		details = append(details, "+ password for "+c.Mechanism.Name)
	}

	if len(untried)+len(refused) > 0 {
		change.cannotBeUndone(passwordIsLost)
	}

	user.Credentials = slices.Concat(untried, refused, user.Credentials)
	if len(user.Credentials) > 0 {
		p.Credentials = append(p.Credentials, Credentials{User: user})
	}
	return details
}

func missingMechanisms(want manifest.Principal, have admin.User) (missing []client.Mechanism) {
	needsDefault := want.PasswordFile != "" && len(want.Mechanisms)+len(have.Credentials) == 0
	for _, m := range client.Mechanisms {
		declared := slices.ContainsFunc(want.Mechanisms, func(other client.Mechanism) bool { return other.Code == m.Code })
		stored := slices.ContainsFunc(have.Credentials, func(c admin.Credential) bool { return c.Mechanism.Code == m.Code })
		if (declared && !stored) || (needsDefault && m.Name == "SCRAM-SHA-512") {
			missing = append(missing, m)
		}
	}
	return missing
}
