// SPDX-License-Identifier: Apache-2.0

package config

// tlsRows are those of TLS, in the order of their names.
var tlsRows = []Property{
	{
		Name: "security.providers", Type: String, Null: true, Importance: Low, Standing: NoEffect,
		Doc: "Java security providers.",
	},
	{
		Name: "ssl.allow.dn.changes", Type: Boolean, Default: "false", Importance: Low,
		Doc: "A new certificate may have another distinguished name than the one it replaces while the broker runs.",
	},
	{
		Name: "ssl.allow.san.changes", Type: Boolean, Default: "false", Importance: Low,
		Doc: "A new certificate may lack alternative names of the one it replaces while the broker runs.",
	},
	{
		Name: "ssl.cipher.suites", Type: List, Default: "", Importance: Medium, Mode: PerBroker,
		Valid: anyList(true),
		Doc:   "Cipher suites of TLS 1.2, by their IANA names. Those of TLS 1.3 only tell whether it is offered. Unsupported suites are ignored with a warning if the list has a supported one.",
	},
	{
		Name: "ssl.client.auth", Type: String, Default: "none", Importance: Medium, Mode: PerBroker,
		Valid: oneOf("required", "requested", "none"),
		Doc:   "Whether TLS clients must show a certificate.",
	},
	{
		Name: "ssl.enabled.protocols", Type: List, Default: "TLSv1.2,TLSv1.3", Importance: Medium, Mode: PerBroker,
		Valid: anyList(true),
		Doc:   "TLS versions that are offered: TLSv1.2, TLSv1.3. Other versions are ignored with a warning if the list has one of these.",
	},
	{
		Name: "ssl.endpoint.identification.algorithm", Type: String, Default: "https", Importance: Low, Mode: PerBroker,
		Doc: "https: the certificate of another node must have the name of its host. Empty: any trusted certificate will do.",
	},
	{
		Name: "ssl.engine.factory.class", Type: Class, Null: true, Importance: Low, Mode: PerBroker, Standing: NotBuilt,
		Doc: "A Java class that makes TLS engines.",
	},
	{
		Name: "ssl.key.password", Type: Password, Null: true, Importance: Medium, Mode: PerBroker,
		Doc: "Password of the private key.",
	},
	{
		Name: "ssl.keymanager.algorithm", Type: String, Default: "SunX509", Importance: Medium, Mode: PerBroker, Standing: NoEffect,
		Doc: "Java's key manager algorithm.",
	},
	{
		Name: "ssl.keystore.certificate.chain", Type: Password, Null: true, Importance: Medium, Mode: PerBroker,
		Doc: "Certificate chain in PEM.",
	},
	{
		Name: "ssl.keystore.key", Type: Password, Null: true, Importance: Medium, Mode: PerBroker,
		Doc: "Private key in PEM.",
	},
	{
		Name: "ssl.keystore.location", Type: String, Null: true, Importance: Medium, Mode: PerBroker, Path: PathCredential,
		Doc: "File with the private key and its certificates: PEM, PKCS12 or JKS.",
	},
	{
		Name: "ssl.keystore.password", Type: Password, Null: true, Importance: Medium, Mode: PerBroker,
		Doc: "Password of the key store.",
	},
	{
		Name: "ssl.keystore.type", Type: String, Default: "JKS", Importance: Medium, Mode: PerBroker,
		Doc: "Form of the key store. It is recognised by the first bytes of the file.",
	},
	{
		Name: "ssl.principal.mapping.rules", Type: String, Default: "DEFAULT", Importance: Low,
		Doc: "Rules that turn certificate names into principals.",
	},
	{
		Name: "ssl.protocol", Type: String, Default: "TLSv1.3", Importance: Medium, Mode: PerBroker,
		Doc: "Highest TLS version of connections to other nodes: TLSv1.2 or TLSv1.3. The name of an older version is ignored with a warning.",
	},
	{
		Name: "ssl.provider", Type: String, Null: true, Importance: Medium, Mode: PerBroker, Standing: NoEffect,
		Doc: "Java's provider of TLS.",
	},
	{
		Name: "ssl.secure.random.implementation", Type: String, Null: true, Importance: Low, Mode: PerBroker, Standing: NoEffect,
		Doc: "Java's random numbers for TLS.",
	},
	{
		Name: "ssl.trustmanager.algorithm", Type: String, Default: "PKIX", Importance: Medium, Mode: PerBroker, Standing: NoEffect,
		Doc: "Java's trust manager algorithm.",
	},
	{
		Name: "ssl.truststore.certificates", Type: Password, Null: true, Importance: Medium, Mode: PerBroker,
		Doc: "Trusted certificates in PEM.",
	},
	{
		Name: "ssl.truststore.location", Type: String, Null: true, Importance: Medium, Mode: PerBroker, Path: PathPublic,
		Doc: "File with the trusted authorities: PEM, PKCS12 or JKS. Not set: those of the system.",
	},
	{
		Name: "ssl.truststore.password", Type: Password, Null: true, Importance: Medium, Mode: PerBroker,
		Doc: "Password of the trust store.",
	},
	{
		Name: "ssl.truststore.type", Type: String, Default: "JKS", Importance: Medium, Mode: PerBroker,
		Doc: "Form of the trust store. It is recognised by the first bytes of the file.",
	},
}
