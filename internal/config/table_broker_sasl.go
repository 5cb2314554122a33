// SPDX-License-Identifier: Apache-2.0

package config

// saslRows are those of SASL, in the order of their names.
var saslRows = []Property{
	{
		Name: "gregor.kerberos.config.file", Type: String, Null: true, Importance: Low, Path: PathPublic,
		Doc: "Path of krb5.conf. If not set: `$KRB5_CONFIG`, or else `/etc/krb5.conf`.",
	},
	{
		Name: "gregor.oauthbearer.groups.claim.name", Type: String, Null: true, Importance: Medium,
		Doc: "Claim of an OAuth token that lists the user's groups, to which roles can be granted. Dots select a nested claim.",
	},
	{
		Name: "gregor.oauthbearer.required.scopes", Type: List, Default: "", Importance: Low,
		Valid: anyList(true),
		Doc:   "Scopes that an OAuth token must all have.",
	},
	{
		Name: "sasl.client.callback.handler.class", Type: Class, Null: true, Importance: Medium, Standing: NotBuilt,
		Doc: "A Java class that answers SASL client callbacks.",
	},
	{
		Name: "sasl.enabled.mechanisms", Type: List, Default: "GSSAPI", Importance: Medium, Mode: PerBroker,
		Valid: anyList(true),
		Doc:   "SASL mechanisms offered to clients: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI.",
	},
	{
		Name: "sasl.jaas.config", Type: Password, Null: true, Importance: Medium, Mode: PerBroker,
		Doc: "Login of a mechanism, in JAAS form: the users of PLAIN, the keytab and principal of GSSAPI, and the name and password of the node itself. It has an effect only with the prefix `listener.name.<listener>.<mechanism>.`.",
	},
	{
		Name: "sasl.kerberos.kinit.cmd", Type: String, Default: "/usr/bin/kinit", Importance: Medium, Mode: PerBroker, Standing: NoEffect,
		Doc: "Path of kinit. Gregor gets new tickets without it.",
	},
	{
		Name: "sasl.kerberos.min.time.before.relogin", Type: Long, Default: "60000", Importance: Medium, Mode: PerBroker,
		Doc: "Shortest time between two refreshes of a Kerberos ticket.",
	},
	{
		Name: "sasl.kerberos.principal.to.local.rules", Type: List, Default: "DEFAULT", Importance: Medium, Mode: PerBroker,
		Valid: anyList(true),
		Doc:   "Rules that turn Kerberos principals into short names.",
	},
	{
		Name: "sasl.kerberos.service.name", Type: String, Null: true, Importance: Medium, Mode: PerBroker,
		Doc: "Kerberos service name of the brokers.",
	},
	{
		Name: "sasl.kerberos.ticket.renew.jitter", Type: Double, Default: "0.05", Importance: Medium, Mode: PerBroker,
		Doc: "Random share of the renewal time of a Kerberos ticket.",
	},
	{
		Name: "sasl.kerberos.ticket.renew.window.factor", Type: Double, Default: "0.8", Importance: Medium, Mode: PerBroker,
		Doc: "Share of a Kerberos ticket's life after which it is renewed.",
	},
	{
		Name: "sasl.login.callback.handler.class", Type: Class, Null: true, Importance: Medium,
		Valid: oauthClass("OAuthBearerLoginCallbackHandler"),
		Doc:   "Kafka's class for OAuth logins is accepted and not needed.",
	},
	{
		Name: "sasl.login.class", Type: Class, Null: true, Importance: Medium, Standing: NotBuilt,
		Doc: "A Java class that logs in.",
	},
	{
		Name: "sasl.login.connect.timeout.ms", Type: Int, Null: true, Importance: Low,
		Doc: "Connection timeout towards an OAuth provider; 10 seconds if not set.",
	},
	{
		Name: "sasl.login.read.timeout.ms", Type: Int, Null: true, Importance: Low,
		Doc: "Read timeout towards an OAuth provider; 10 seconds if not set.",
	},
	{
		Name: "sasl.login.refresh.buffer.seconds", Type: Short, Default: "300", Importance: Medium, Mode: PerBroker,
		Doc: "Time before expiry kept free when a token is refreshed.",
	},
	{
		Name: "sasl.login.refresh.min.period.seconds", Type: Short, Default: "60", Importance: Medium, Mode: PerBroker,
		Doc: "Shortest time between two refreshes of a token.",
	},
	{
		Name: "sasl.login.refresh.window.factor", Type: Double, Default: "0.8", Importance: Medium, Mode: PerBroker,
		Doc: "Share of a token's life after which it is refreshed.",
	},
	{
		Name: "sasl.login.refresh.window.jitter", Type: Double, Default: "0.05", Importance: Medium, Mode: PerBroker,
		Doc: "Random share of that time.",
	},
	{
		Name: "sasl.login.retry.backoff.max.ms", Type: Long, Default: "10000", Importance: Low,
		Doc: "Longest pause between requests to an OAuth provider.",
	},
	{
		Name: "sasl.login.retry.backoff.ms", Type: Long, Default: "100", Importance: Low,
		Doc: "First pause between requests to an OAuth provider.",
	},
	{
		Name: "sasl.mechanism.controller.protocol", Type: String, Default: "GSSAPI", Importance: High,
		Doc: "SASL mechanism by which nodes authenticate at controllers. Several controllers cannot use SCRAM, whose passwords are stored in the log that the controllers write.",
	},
	{
		Name: "sasl.mechanism.inter.broker.protocol", Type: String, Default: "GSSAPI", Importance: Medium, Mode: PerBroker,
		Doc: "SASL mechanism by which brokers authenticate at each other.",
	},
	{
		Name: "sasl.oauthbearer.allow.unverified.audience", Type: Boolean, Default: "false", Importance: Medium,
		Doc: "Accept tokens for any audience when `sasl.oauthbearer.expected.audience` is not set.",
	},
	{
		Name: "sasl.oauthbearer.allow.unverified.issuer", Type: Boolean, Default: "false", Importance: Medium,
		Doc: "Accept tokens of any issuer when `sasl.oauthbearer.expected.issuer` is not set.",
	},
	{
		Name: "sasl.oauthbearer.assertion.algorithm", Type: String, Default: "RS256", Importance: Medium,
		Valid: oneOfFold("ES256", "RS256"),
		Doc:   "Signature of client assertions.",
	},
	{
		Name: "sasl.oauthbearer.assertion.claim.aud", Type: String, Null: true, Importance: Medium,
		Doc: "Audience of client assertions.",
	},
	{
		Name: "sasl.oauthbearer.assertion.claim.exp.seconds", Type: Int, Default: "300", Importance: Low,
		Valid: between(0, 86400),
		Doc:   "Life of client assertions.",
	},
	{
		Name: "sasl.oauthbearer.assertion.claim.iss", Type: String, Null: true, Importance: Medium,
		Doc: "Issuer of client assertions.",
	},
	{
		Name: "sasl.oauthbearer.assertion.claim.jti.include", Type: Boolean, Default: "false", Importance: Medium,
		Doc: "Give client assertions an id.",
	},
	{
		Name: "sasl.oauthbearer.assertion.claim.nbf.seconds", Type: Int, Default: "60", Importance: Low,
		Valid: between(0, 3600),
		Doc:   "How far back client assertions are valid.",
	},
	{
		Name: "sasl.oauthbearer.assertion.claim.sub", Type: String, Null: true, Importance: Medium,
		Doc: "Subject of client assertions.",
	},
	{
		Name: "sasl.oauthbearer.assertion.file", Type: String, Null: true, Importance: Medium, Path: PathPrivate,
		Doc: "File with a ready client assertion.",
	},
	{
		Name: "sasl.oauthbearer.assertion.private.key.file", Type: String, Null: true, Importance: Medium, Path: PathCredential,
		Doc: "Key that signs client assertions.",
	},
	{
		Name: "sasl.oauthbearer.assertion.private.key.passphrase", Type: Password, Null: true, Importance: Medium,
		Doc: "Passphrase of that key.",
	},
	{
		Name: "sasl.oauthbearer.assertion.template.file", Type: String, Null: true, Importance: Medium, Path: PathPublic,
		Doc: "Template of client assertions.",
	},
	{
		Name: "sasl.oauthbearer.client.credentials.client.id", Type: String, Null: true, Importance: Medium,
		Doc: "Client id towards an OAuth provider.",
	},
	{
		Name: "sasl.oauthbearer.client.credentials.client.secret", Type: Password, Null: true, Importance: Medium,
		Doc: "Client secret towards an OAuth provider.",
	},
	{
		Name: "sasl.oauthbearer.clock.skew.seconds", Type: Int, Default: "30", Importance: Low,
		Doc: "Difference of clocks tolerated when tokens are checked.",
	},
	{
		Name: "sasl.oauthbearer.expected.audience", Type: List, Default: "", Importance: High,
		Valid: anyList(true),
		Doc:   "Audience a token must carry.",
	},
	{
		Name: "sasl.oauthbearer.expected.issuer", Type: String, Null: true, Importance: High,
		Doc: "Issuer a token must carry.",
	},
	{
		Name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", Type: Long, Default: "3600000", Importance: Low,
		Doc: "How often the keys of an OAuth provider are fetched.",
	},
	{
		Name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", Type: Long, Default: "10000", Importance: Low,
		Doc: "Longest pause between attempts to fetch them.",
	},
	{
		Name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", Type: Long, Default: "100", Importance: Low,
		Doc: "First pause between attempts to fetch them.",
	},
	{
		Name: "sasl.oauthbearer.jwks.endpoint.url", Type: String, Null: true, Importance: Medium, Path: PathPublic,
		Doc: "URL of the provider's JSON Web Key Set: https, http or file.",
	},
	{
		Name: "sasl.oauthbearer.jwt.retriever.class", Type: Class, Default: "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", Importance: Medium,
		Valid: oauthClass("DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "JwtBearerJwtRetriever", "FileJwtRetriever"),
		Doc:   "How tokens are fetched. JwtBearerJwtRetriever selects the jwt-bearer grant; otherwise the URL decides between a file and client credentials.",
	},
	{
		Name: "sasl.oauthbearer.jwt.validator.class", Type: Class, Default: "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", Importance: Medium,
		Valid: oauthClass("DefaultJwtValidator", "BrokerJwtValidator", "ClientJwtValidator"),
		Doc:   "Kafka's classes are accepted. A broker always checks signatures.",
	},
	{
		Name: "sasl.oauthbearer.scope", Type: String, Null: true, Importance: Medium,
		Doc: "Scope asked for with a token.",
	},
	{
		Name: "sasl.oauthbearer.scope.claim.name", Type: String, Default: "scope", Importance: Low,
		Doc: "Claim that holds the scope.",
	},
	{
		Name: "sasl.oauthbearer.sub.claim.name", Type: String, Default: "sub", Importance: Low,
		Doc: "Claim that holds the subject.",
	},
	{
		Name: "sasl.oauthbearer.token.endpoint.url", Type: String, Null: true, Importance: Medium, Path: PathPrivate,
		Doc: "URL at which this node gets its own token: https, http or file.",
	},
	{
		Name: "sasl.server.callback.handler.class", Type: Class, Null: true, Importance: Medium,
		Valid: oauthClass("OAuthBearerValidatorCallbackHandler"),
		Doc:   "Kafka's class for checking OAuth tokens is accepted and not needed.",
	},
	{
		Name: "sasl.server.max.receive.size", Type: Int, Default: "524288", Importance: Medium,
		Doc: "Largest request accepted from a client that has not authenticated.",
	},
}
