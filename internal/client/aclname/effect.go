// SPDX-License-Identifier: Apache-2.0

package aclname

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/client"
	"gregor/internal/security/acl"
)

// Brokers store a rule for any name, and compare it with those of clients as text. This file finds the names that no
// client has, so that a command does not report a rule as being in force when it binds nobody.

// Mistake says why a rule may have no effect, and what to write instead. Its zero value means that nothing is wrong.
type Mistake struct {
	Text string
	// Certain is set if the rule binds nobody under the built-in principal builder and authorizer. Custom ones may differ.
	Certain bool
	// OfType is set if the mistake is the type of a principal, which is right where a custom principal builder gives it.
	OfType bool
}

const userPrefix = "User:"

// spacedSubject matches the subject of a certificate as OpenSSL and keytool print it.
var spacedSubject = lazyregexp.New(`^(?:/|.*, +)(?:CN|OU|O|L|ST|C|DC) ?=|^(?:CN|OU|O|L|ST|C|DC) =`)

// CheckPrincipal checks a result of Principal.
func CheckPrincipal(principal string) Mistake {
	kind, name, _ := strings.Cut(principal, ":")
	for _, prefix := range []string{userPrefix, acl.GroupPrefix, acl.RolePrefix} {
		switch {
		case !strings.EqualFold(kind+":", prefix):
		case name == "":
			return Mistake{Text: fmt.Sprintf("%s has no name after its type", principal), Certain: true}
		case kind+":" != prefix:
			text := fmt.Sprintf("only a custom principal builder gives the type %s; write %s", kind, prefix+name)
			return Mistake{Text: text, Certain: true, OfType: true}
		case principal == acl.Everybody, prefix == acl.RolePrefix:
			return Mistake{}
		default:
			return checkName(name)
		}
	}

	text := fmt.Sprintf("%s is a principal of the type %s, which only a custom principal builder gives; for the user of this name, write %s",
		principal, kind, userPrefix+principal)
	return Mistake{Text: text, Certain: true, OfType: true}
}

func checkName(name string) Mistake {
	switch {
	case strings.Contains(name, "*"):
		return Mistake{Text: fmt.Sprintf("the * in %q is no wildcard, so this is only for a client of exactly that name", name)}
	case name == "<default>":
		return Mistake{Text: `<default> is for quotas; "*" stands for all users in ACLs`, Certain: true}
	case name != strings.TrimSpace(name):
		return Mistake{Text: fmt.Sprintf("the spaces around %q are part of the name", name)}
	case spacedSubject().MatchString(name):
		return Mistake{Text: fmt.Sprintf("brokers write the subject of a certificate as CN=name,O=company, not as %q", name)}
	}
	return Mistake{}
}

// CheckResource checks the name of an entry's resource.
func CheckResource(r client.ACLResource) Mistake {
	isLiteral := r.Pattern == kmsg.ACLResourcePatternTypeLiteral
	switch {
	case isLiteral && r.Name == "*":
	case r.Type == kmsg.ACLResourceTypeTopic && strings.Trim(r.Name, ".") != "" && client.CheckTopicName(r.Name) != nil:
		text := fmt.Sprintf("no topic's name can match %.300q; a rule is for one name, or for a prefix such as orders*", r.Name)
		return Mistake{Text: text, Certain: true}
	case r.Type == kmsg.ACLResourceTypeUser && isLiteral && !strings.Contains(r.Name, ":"):
		return Mistake{Text: fmt.Sprintf("the resource of a user has its type; write %s", userPrefix+r.Name)}
	}
	return Mistake{}
}

// CheckHost checks the host of an entry. Brokers compare it with the client's address, and resolve no names.
func CheckHost(host string) Mistake {
	_, notAddress := netip.ParseAddr(host)
	_, notRange := netip.ParsePrefix(host)
	if host != "*" && notAddress != nil && notRange != nil {
		return Mistake{Text: fmt.Sprintf("%q is not an IP address or a range such as 10.0.0.0/8", host), Certain: true}
	}
	return Mistake{}
}

// CheckQuota checks the names of a quota, of which one may be empty. allUsers says how the caller's user writes the default.
func CheckQuota(user, clientID, allUsers string) Mistake {
	name, hasType := strings.CutPrefix(user, userPrefix)
	switch {
	case name == "*", name == "<default>":
		return Mistake{Text: name + " is taken for the name of one user; for each user, write " + allUsers, Certain: true}
	case hasType:
		return Mistake{Text: "a quota names its user without the type; write " + name, Certain: true}
	case strings.HasPrefix(user, acl.GroupPrefix), strings.HasPrefix(user, acl.RolePrefix):
		return Mistake{Text: fmt.Sprintf("groups and roles have no quotas, so this is only for a user whose name is %q", user)}
	case strings.Contains(clientID, "*"):
		return checkName(clientID)
	}
	return checkName(user)
}
