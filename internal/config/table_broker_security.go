// SPDX-License-Identifier: Apache-2.0

package config

// securityRows are those of access control and of all kinds of authentication, in the order of their names.
var securityRows = []Property{
	{
		Name: "allow.everyone.if.no.acl.found", Type: Boolean, Default: "false", Importance: Low, Undefined: true,
		Doc: "Everybody may use a resource that no ACL names.",
	},
	{
		Name: "authorizer.class.name", Type: String, Default: "", Importance: Low,
		Valid: authorizerClass(),
		Doc:   "Turns on access control. Empty: everybody may do everything.",
	},
	{
		Name: "connection.failed.authentication.delay.ms", Type: Int, Default: "100", Importance: Low,
		Valid: atLeast(0),
		Doc:   "Pause before a failed authentication is answered and its connection closed.",
	},
	{
		Name: "connections.max.reauth.ms", Type: Long, Default: "0", Importance: Medium,
		Doc: "Time after which a client of a SASL listener must authenticate again. 0: never. With the prefix `listener.name.<listener>.<mechanism>.` it is set for one mechanism. With the prefix of a listener it can be changed while the broker runs, and then applies to new logins.",
	},
	{
		Name: "delegation.token.expiry.check.interval.ms", Type: Long, Default: "3600000", Importance: Low,
		Valid: atLeast(1),
		Doc:   "How often expired delegation tokens are removed.",
	},
	{
		Name: "delegation.token.expiry.time.ms", Type: Long, Default: "86400000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "How long a delegation token is valid unless renewed.",
	},
	{
		Name: "delegation.token.max.lifetime.ms", Type: Long, Default: "604800000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Age beyond which a delegation token cannot be renewed.",
	},
	{
		Name: "delegation.token.secret.key", Type: Password, Null: true, Importance: Medium,
		Doc: "The secret with which delegation tokens are made; the same on all nodes. Not set: there are no tokens.",
	},
	{
		Name: "early.start.listeners", Type: List, Null: true, Importance: High, Standing: NoEffect,
		Valid: anyList(true),
		Doc:   "Listeners that Kafka opens before its authorizer is ready. Gregor serves other nodes from the start, and clients once it has the ACLs.",
	},
	{
		Name: "principal.builder.class", Type: Class, Default: defaultPrincipalBuilder, Importance: Medium, Mode: PerBroker,
		Valid: builtinClass(defaultPrincipalBuilder, "PrincipalBuilder"),
		Doc:   "Names the principal of a connection. The Go interface `broker.PrincipalBuilder` replaces the built-in rules.",
	},
	{
		Name: "security.inter.broker.protocol", Type: String, Default: "PLAINTEXT", Importance: Medium,
		Valid: oneOf("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"),
		Doc:   "Security protocol between brokers when `inter.broker.listener.name` is not set.",
	},
	{
		Name: "super.users", Type: String, Default: "", Importance: Low, Undefined: true,
		Valid: principals(),
		Doc:   "Principals that may do everything, such as `User:admin;User:CN=node-1`.",
	},
}
