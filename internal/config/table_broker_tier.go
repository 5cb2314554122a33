// SPDX-License-Identifier: Apache-2.0

package config

// tierRows are the properties of the store for tiered topics and backups. Those for S3 have the names of the S3 sink.
var tierRows = []Property{
	{
		Name: "gregor.backup.enable", Type: Boolean, Default: "false", Importance: Medium,
		Doc: "Copy all topics to the store of `gregor.tier.url`, and take backup points. Set it on every broker.",
	},
	{
		Name: "gregor.tier.aws.access.key.id", Type: String, Default: "", Importance: Medium,
		Doc: "Access key for S3, or HMAC key for Google Cloud Storage. Empty: that for S3 comes from the environment or from `~/.aws/credentials`.",
	},
	{
		Name: "gregor.tier.aws.role", Type: Boolean, Default: "false", Importance: Medium,
		Doc: "Use the role of the service account, container or instance for S3.",
	},
	{
		Name: "gregor.tier.aws.secret.access.key", Type: Password, Null: true, Importance: Medium,
		Doc: "Secret of the access key.",
	},
	{
		Name: "gregor.tier.aws.session.token", Type: Password, Null: true, Importance: Low,
		Doc: "Token of temporary credentials.",
	},
	{
		Name: "gregor.tier.azure.account.key", Type: Password, Null: true, Importance: Medium,
		Doc: "Key of the Azure storage account.",
	},
	{
		Name: "gregor.tier.azure.account.name", Type: String, Default: "", Importance: Medium,
		Doc: "Name of the Azure storage account.",
	},
	{
		Name: "gregor.tier.azure.connection.string", Type: Password, Null: true, Importance: Low,
		Doc: "Connection string of the Azure storage account, in place of its name, address and credentials.",
	},
	{
		Name: "gregor.tier.azure.identity", Type: Boolean, Default: "false", Importance: Medium,
		Doc: "Use the service principal or workload identity that the environment names, or else the managed identity, for Azure.",
	},
	{
		Name: "gregor.tier.azure.sas.token", Type: Password, Null: true, Importance: Low,
		Doc: "Shared access signature for the Azure container.",
	},
	{
		Name: "gregor.tier.cache.bytes", Type: Long, Default: "-1", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(-1),
		Doc:   "Disk space for records that were read from the store, in the first log directory. -1: 5 % of its volume. The cache has at least 32 MiB.",
	},
	{
		Name: "gregor.tier.s3.acl.canned", Type: String, Default: "", Importance: Low,
		Doc: "Canned ACL of new objects.",
	},
	{
		Name: "gregor.tier.s3.part.size", Type: Int, Default: "8388608", Importance: Low,
		Valid: between(5<<20, 1<<30),
		Doc:   "Larger objects are uploaded in parts of this size, also to Azure and Google. Each running upload has one part in memory.",
	},
	{
		Name: "gregor.tier.s3.path.style.access.enabled", Type: Boolean, Null: true, Importance: Low,
		Doc: "Whether the bucket is in the path, not in the host name. Unset: it depends on the store.",
	},
	{
		Name: "gregor.tier.s3.proxy.password", Type: Password, Null: true, Importance: Low,
		Doc: "Password of `gregor.tier.s3.proxy.user`.",
	},
	{
		Name: "gregor.tier.s3.proxy.url", Type: String, Default: "", Importance: Low,
		Doc: "HTTP proxy for the store, also for Azure and Google.",
	},
	{
		Name: "gregor.tier.s3.proxy.user", Type: String, Default: "", Importance: Low,
		Doc: "User at the proxy.",
	},
	{
		Name: "gregor.tier.s3.region", Type: String, Default: "", Importance: Medium,
		Doc: "Region of the bucket. Empty: AWS_REGION, or else what the server reports.",
	},
	{
		Name: "gregor.tier.s3.sse.customer.key", Type: Password, Null: true, Importance: Low,
		Doc: "Your own key for server-side encryption: 32 bytes in base64.",
	},
	{
		Name: "gregor.tier.s3.sse.kms.key.id", Type: String, Default: "", Importance: Low,
		Doc: "KMS key for server-side encryption.",
	},
	{
		Name: "gregor.tier.s3.ssea.name", Type: String, Default: "", Importance: Low,
		Valid: oneOf("", "AES256", "aws:kms"),
		Doc:   "Kind of server-side encryption. Empty: the bucket's default.",
	},
	{
		Name: "gregor.tier.ssl.truststore.location", Type: String, Default: "", Importance: Low, Path: PathPublic,
		Doc: "PEM file with the authorities of the store's certificate. Empty: those of the system.",
	},
	{
		Name: "gregor.tier.store.timeout.ms", Type: Int, Default: "30000", Importance: Low,
		Valid: atLeast(1),
		Doc:   "How long a request to the store may make no progress, and how long readers wait for a store that is away before they get an error.",
	},
	{
		Name: "gregor.tier.store.url", Type: String, Default: "", Importance: Medium,
		Doc: "Address of the store's server, as `https://host:port`. Empty: that of Amazon, Azure or Google.",
	},
	{
		Name: "gregor.tier.url", Type: String, Default: "", Importance: Medium, Path: PathData,
		Doc: "Store for tiered topics and backups: `s3://bucket/prefix`, `azure://container/prefix`, `gs://bucket/prefix`, or a directory that all brokers share.",
	},
}
