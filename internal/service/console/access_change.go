// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
)

// aclForm has the words of gregor acl add: a name that ends with * is a prefix.
type aclForm struct {
	Principal, Resource, Name, Host string
	Operations                      []string
	Deny                            bool
}

// entries returns at least one, or an error.
func (in aclForm) entries() (all []client.ACL, err error) {
	a := client.ACL{Principal: strings.TrimSpace(in.Principal), Host: cmp.Or(strings.TrimSpace(in.Host), "*"), Permission: kmsg.ACLPermissionTypeAllow}
	a.Name, a.Pattern = strings.TrimSpace(in.Name), kmsg.ACLResourcePatternTypeLiteral
	a.Type, err = kmsg.ParseACLResourceType(in.Resource)
	if a.Type == kmsg.ACLResourceTypeCluster {
		a.Name = acl.ClusterName
	}
	if err != nil || a.Principal == "" || strings.HasSuffix(a.Principal, ":") || a.Name == "" || len(in.Operations) == 0 {
		return nil, invalid("Name a principal, a resource and an operation.")
	}
	if !strings.Contains(a.Principal, ":") {
		a.Principal = "User:" + a.Principal
	}
	if prefix, ok := strings.CutSuffix(a.Name, "*"); ok && prefix != "" {
		a.Name, a.Pattern = prefix, kmsg.ACLResourcePatternTypePrefixed
	}
	if in.Deny {
		a.Permission = kmsg.ACLPermissionTypeDeny
	}
	for _, word := range in.Operations {
		a.Operation, err = client.ParseACLOperation(strings.ReplaceAll(word, "-", ""))
		if err = cmp.Or(err, client.CheckACLOperation(a.Type, a.Operation)); err != nil {
			return nil, invalid("%.300v.", err)
		}
		all = append(all, a)
	}
	return all, nil
}

func addACLs(c *call, in aclForm) (*plan, error) {
	added, err := in.entries()
	if err != nil {
		return nil, err
	}
	a, count := added[0], diagnose.Count(len(added), "ACL")
	p := &plan{Summary: "Adds " + count + " for " + a.Principal + ".", Done: "Added " + count + ".", apply: func() error { return client.CreateACLs(c.ctx, c.client(), added) }}
	if role, ok := strings.CutPrefix(a.Name, acl.RolePrefix); ok && a.Type == kmsg.ACLResourceTypeUser && !in.Deny {
		if strings.HasPrefix(a.Principal, acl.RolePrefix) {
			return nil, invalid("A role cannot be assigned to a role.")
		}
		p.Summary, p.Done, p.Command = "Gives "+a.Principal+" the role "+role+".", "Assigned the role.", diagnose.Command("role assign", role, a.Principal)
	} else {
		p.Command = aclCommand("add", added)
	}
	_, policy, err := c.accessPolicy()
	if in.Deny {
		p.Warning = "An entry that denies overrules all that allow."
	} else if policy != nil && policy.AllowIfNoACL {
		p.Warning = "A resource that has an ACL is no longer open to everyone."
	}
	return p, err
}

// aclCommand returns that for entries which differ only in their operations, or "" if no flag names their resource.
func aclCommand(verb string, entries []client.ACL) string {
	a := entries[0]
	if a.Type > kmsg.ACLResourceTypeTransactionalId || a.Pattern == kmsg.ACLResourcePatternTypeLiteral && a.Name != "*" && strings.HasSuffix(a.Name, "*") {
		return ""
	}
	pattern, args := "acl "+verb+" {}", []any{a.Principal}
	for _, each := range entries {
		pattern += " " + operationWord(acl.Operation(each.Operation))
	}
	if a.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		a.Name += "*"
	}
	pattern += " --" + aclWord(a.Type.String())
	if a.Type != kmsg.ACLResourceTypeCluster {
		pattern, args = pattern+" {}", append(args, a.Name)
	}
	if a.Host != "*" {
		pattern, args = pattern+" --host {}", append(args, a.Host)
	}
	if a.Permission == kmsg.ACLPermissionTypeDeny {
		pattern += " --deny"
	}
	return diagnose.Command(pattern, args...)
}

// removeACLCommand returns "" if the command would remove other entries too: it selects neither by host nor by
// permission.
func removeACLCommand(e acl.Entry, all []acl.Entry) string {
	if slices.ContainsFunc(all, func(other acl.Entry) bool {
		differs := other != e
		other.Host, other.Permission = e.Host, e.Permission
		return differs && other == e
	}) {
		return ""
	}
	if role := strings.TrimPrefix(e.Name, acl.RolePrefix); e.IsBinding() && e.Permission == acl.Allow && !strings.ContainsAny(role, "*:") {
		return diagnose.Command("role unassign", role, e.Principal)
	}
	resource := client.ACLResource{Type: kmsg.ACLResourceType(e.Resource), Name: e.Name, Pattern: kmsg.ACLResourcePatternType(e.Pattern)}
	return aclCommand("remove", []client.ACL{{ACLResource: resource, Principal: e.Principal, Host: "*", Operation: kmsg.ACLOperation(e.Operation)}})
}

func removeACL(c *call, in struct{ Key string }) (*plan, error) {
	entries, _, err := c.accessPolicy()
	i := slices.IndexFunc(entries, func(e acl.Entry) bool { return aclRowOf(e).Key == in.Key })
	if err != nil || i < 0 {
		return nil, cmp.Or(err, notFound("This ACL no longer exists."))
	}
	e := entries[i]
	p := &plan{Summary: fmt.Sprintf("Removes the entry: %s.", e), Command: removeACLCommand(e, entries), Done: "Removed the ACL."}
	if e.Principal == c.person.Principal {
		p.Warning = "This changes your own rights."
	}
	p.apply = func() error {
		_, err := client.DeleteACLs(c.ctx, c.client(), []client.ACLFilter{{Principal: &e.Principal, Host: &e.Host, Name: &e.Name, Type: kmsg.ACLResourceType(e.Resource),
			Pattern: kmsg.ACLResourcePatternType(e.Pattern), Operation: kmsg.ACLOperation(e.Operation), Permission: kmsg.ACLPermissionType(e.Permission)}})
		return err
	}
	return p, nil
}
