// SPDX-License-Identifier: Apache-2.0

package builtin

// These are the properties of Kafka 4.4's MirrorMaker configs, and those that Kafka 4.0 has removed. The runtime has
// those that all connectors share.
const (
	mirrorValid       = `source.cluster.alias=A source.cluster.bootstrap.servers=a:9092 `
	mirrorImplemented = `source.cluster.alias target.cluster.alias admin.timeout.ms replication.policy.class replication.policy.separator
		replication.policy.internal.topic.separator.enabled forwarding.admin.class key.converter value.converter header.converter
		target.cluster.bootstrap.servers target.cluster.security.protocol target.cluster.sasl.jaas.config target.admin.retries
		admin.retries `
	// Kafka defines security properties without a prefix, and passes them to no client.
	mirrorHarmless = `metric.reporters config.providers security.protocol ssl.protocol ssl.provider ssl.cipher.suites
		ssl.enabled.protocols ssl.keystore.type ssl.keystore.location ssl.keystore.password ssl.key.password ssl.keystore.key
		ssl.keystore.certificate.chain ssl.truststore.certificates ssl.truststore.type ssl.truststore.location ssl.truststore.password
		ssl.keymanager.algorithm ssl.trustmanager.algorithm ssl.endpoint.identification.algorithm ssl.secure.random.implementation
		ssl.engine.factory.class sasl.mechanism sasl.jaas.config sasl.kerberos.service.name sasl.login.class
		sasl.client.callback.handler.class sasl.oauthbearer.token.endpoint.url `
	mirrorRefused   = `replication.policy.class=com.example.Own forwarding.admin.class=com.example.Own `
	otherConverters = `value.converter=org.apache.kafka.connect.json.JsonConverter key.converter=StringConverter header.converter=SimpleHeaderConverter `

	flowImplemented = mirrorImplemented + `enabled topics topics.exclude topics.blacklist topic.filter.class offset-syncs.topic.location
		emit.offset-syncs.enabled consumer.poll.timeout.ms source.cluster.bootstrap.servers source.cluster.ssl.truststore.location
		source.admin.retries source.consumer.isolation.level target.consumer.fetch.max.bytes consumer.auto.offset.reset `
	flowHarmless = mirrorHarmless + `metric.names.formats `
	flowRefused  = mirrorRefused + `topic.filter.class=com.example.Own source.consumer.auto.offset.reset=newest `
)

var (
	mirrorSource = documented{
		valid: mirrorValid,
		implemented: flowImplemented + `config.properties.exclude config.property.filter.class use.defaults.from refresh.topics.enabled
			refresh.topics.interval.seconds sync.topic.configs.enabled sync.topic.configs.interval.seconds sync.topic.acls.enabled
			replication.factor offset-syncs.topic.replication.factor offset.lag.max heartbeats.replication.enabled
			source.producer.linger.ms target.producer.linger.ms producer.linger.ms config.properties.blacklist`,
		harmless: flowHarmless + `sync.topic.acls.interval.seconds use.incremental.alter.configs add.source.alias.to.metrics`,
		refused:  flowRefused + `config.property.filter.class=com.example.Own`,
	}
	mirrorCheckpoint = documented{
		valid: mirrorValid,
		implemented: flowImplemented + `groups groups.exclude group.filter.class refresh.groups.enabled refresh.groups.interval.seconds
			emit.checkpoints.enabled emit.checkpoints.interval.seconds sync.group.offsets.enabled sync.group.offsets.interval.seconds
			checkpoints.topic.replication.factor groups.blacklist`,
		harmless: flowHarmless,
		refused:  flowRefused + otherConverters + `group.filter.class=com.example.Own`,
	}
	mirrorHeartbeat = documented{
		valid:       mirrorValid,
		implemented: mirrorImplemented + `emit.heartbeats.enabled emit.heartbeats.interval.seconds heartbeats.topic.replication.factor`,
		harmless:    mirrorHarmless + `enabled source.cluster.bootstrap.servers`,
		refused:     mirrorRefused + otherConverters,
	}
)
