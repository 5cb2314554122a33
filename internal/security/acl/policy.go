// SPDX-License-Identifier: Apache-2.0

package acl

// Policy is what a tool needs besides the entries to decide as a broker does.
type Policy struct {
	SuperUsers   []string `json:"super_users"`
	AllowIfNoACL bool     `json:"allow_if_no_acl"`
	Custom       bool     `json:"custom"` // a custom authorizer may overrule the entries
	// BuiltinPrincipals is set if there is no custom principal builder.
	BuiltinPrincipals bool `json:"builtin_principals"`
}

// Policy returns that of the rules that these rights are from.
func (r *Rights) Policy() Policy {
	o := r.rules.options
	return Policy{SuperUsers: o.SuperUsers, AllowIfNoACL: o.AllowIfNoACL, Custom: o.Custom != nil, BuiltinPrincipals: o.BuiltinPrincipals}
}
