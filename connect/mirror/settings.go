// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/internal/remote"
	"gregor/connect/mirror/internal/naming"
	"gregor/internal/client"
)

const (
	sourceAlias    = "source.cluster.alias"
	targetAlias    = "target.cluster.alias"
	sourceBrokers  = "source.cluster.bootstrap.servers"
	changedTopics  = "gregor.accept.changed.topics"
	stopPartitions = "gregor.stop.partitions"
	brokerDefaults = "gregor.copy.broker.defaults"

	byteArrayConverter = "org.apache.kafka.connect.converters.ByteArrayConverter"
	identityPolicy     = "IdentityReplicationPolicy"
)

func commonSettings() []connect.Setting {
	const ownAdmin = "remove it, and give MirrorMaker the permissions to create topics"
	return slices.Concat([]connect.Setting{
		{Name: sourceAlias, Importance: "HIGH", Doc: "Required. The name of the source cluster, which begins the names of the copied topics."},
		{Name: targetAlias, Default: "target", Importance: "HIGH", Doc: "The name of the target cluster."},
		{Name: "target.cluster.bootstrap.servers", Type: connect.SettingList, Doc: "The brokers that get the records. Default: those of the worker, or of producer.override.bootstrap.servers."},
		{Name: "target.cluster.*", Doc: "security.protocol, sasl.* and ssl.* of the clients that manage the target's topics and groups."},
		{Name: "target.admin.*", Doc: "Properties of the target's admin client."},
		{Name: "target.consumer.*", Doc: "Properties of the target's consumers, which read checkpoints and offset syncs."},
		{Name: "target.producer.*", Doc: "Properties of the producer of offset syncs in the target. Records are written with producer.override.*."},
		{Name: "admin.timeout.ms", Type: connect.SettingLong, Default: "60000", Check: connect.AtLeast(1), Doc: "The time for one round of work on topics or groups."},
		{Name: "admin.*", Doc: "Properties of the admin clients of both clusters."},
		{Name: "consumer.poll.timeout.ms", Type: connect.SettingLong, Default: "1000", Check: connect.AtLeast(0), Doc: "How long a read waits for records."},
		{Name: "consumer.*", Doc: "Properties of the consumers of both clusters."},
		{Name: "producer.*", Doc: "Properties of the producer of offset syncs."},
		{Name: jaasEntries, Type: connect.SettingPassword, Importance: "LOW", Doc: "The text of a JAAS file. Clients with SASL and without sasl.jaas.config use its entry KafkaClient."},
		builtInClass("replication.policy.class", "The default policy puts the source's alias before a topic's name, and the identity policy keeps the name.",
			"set replication.policy.separator, or rename with the transform RegexRouter", javaPackage+"DefaultReplicationPolicy", javaPackage+identityPolicy),
		{Name: "replication.policy.separator", Default: ".", Doc: "What stands between the alias and the topic's name."},
		flag("replication.policy.internal.topic.separator.enabled", true, "Use the separator in the names of the topics for checkpoints and offset syncs too."),
		builtInClass("forwarding.admin.class", "Topics and groups are managed through Kafka's protocol.", ownAdmin, "org.apache.kafka.clients.admin.ForwardingAdmin"),
	},
		remote.Ignored("metric.reporters", "metric.names.formats", "config.providers", "config.providers.*"),
		remote.Ignored("security.protocol", "sasl.*", "ssl.*"))
}

func converterNames() []string {
	return []string{"key.converter", "value.converter", "header.converter"}
}

// Differs from Kafka, where the worker's converters apply and by default turn the bytes into Base64.
func copyConverters() (all []connect.Setting) {
	const doc = "The default copies the bytes, whatever the worker's converter. Any other changes the records, and gives a warning."
	for _, name := range converterNames() {
		all = append(all, connect.Setting{Name: name, Type: connect.SettingClass, Default: byteArrayConverter, Importance: "LOW", Doc: doc})
	}
	return all
}

// fixedConverters are those of checkpoints and heartbeats.
func fixedConverters() (all []connect.Setting) {
	const remedy = "any other converter would make the records unreadable; remove it"
	for _, name := range converterNames() {
		all = append(all, builtInClass(name, "The records have a format of their own.", remedy, byteArrayConverter))
	}
	return all
}

func blacklist(subject string) connect.Setting {
	doc := "The former name of " + subject + ".exclude. It applies if that is not set."
	return connect.Setting{Name: subject + ".blacklist", Type: connect.SettingList, Importance: "LOW", Doc: doc}
}

// blacklistDefaults is connect.Plugin.Defaults.
//
// Differs from Kafka, which ignores these names since 4.0, and so copies what a file means to leave out.
func blacklistDefaults(c connect.Config) connect.Config {
	defaults := connect.Config{}
	for _, subject := range []string{"topics", "groups", "config.properties"} {
		if list, isGiven := c[subject+".blacklist"]; isGiven {
			defaults[subject+".exclude"] = list
		}
	}
	return defaults
}

func sourceClusterSettings() []connect.Setting {
	return []connect.Setting{
		flag("enabled", true, "With false the connector has no tasks."),
		{Name: sourceBrokers, Type: connect.SettingList, Importance: "HIGH", Doc: "The source's brokers. If producer.override.bootstrap.servers is set, the default is the worker's cluster."},
		{Name: "source.cluster.*", Doc: "security.protocol, sasl.* and ssl.* of all clients of the source."},
		{Name: "source.admin.*", Doc: "Properties of the source's admin client."},
		{Name: "source.consumer.*", Doc: "Properties of the source's consumers. isolation.level is read_committed and auto.offset.reset earliest by default."},
		{Name: "source.producer.*", Doc: "Properties of the producer of offset syncs in the source."},
	}
}

func topicChoiceSettings() []connect.Setting {
	return []connect.Setting{
		patterns("topics", ".*", "Regular expressions for the topics to copy."),
		patterns("topics.exclude", `mm2.*\.internal,.*\.replica,__.*`, "Regular expressions for the topics to leave out."),
		blacklist("topics"),
		builtInClass("topic.filter.class", "Topics are chosen by topics and topics.exclude.", "use topics and topics.exclude", javaPackage+"DefaultTopicFilter"),
		flag("emit.offset-syncs.enabled", true, "Record at which offsets of the target the records arrive. Checkpoints need this."),
		{Name: "offset-syncs.topic.location", Default: "source", OneOf: []string{"source", "target"}, Doc: "The cluster that holds the topic of offset syncs."},
	}
}

func sourceSettings() []connect.Setting {
	const excluded = "follower.replication.throttled.replicas,leader.replication.throttled.replicas,message.timestamp.difference.max.ms," +
		"log.message.timestamp.before.max.ms,log.message.timestamp.after.max.ms,message.timestamp.type," +
		"unclean.leader.election.enable,min.insync.replicas"
	return slices.Concat(
		[]connect.Setting{replicas("replication.factor", "2", "a copied topic")},
		periodic("refresh.topics", true, "600", "Look for new topics and partitions."),
		periodic("sync.topic.configs", true, "600", "Copy changes of the topics' settings."),
		[]connect.Setting{
			patterns("config.properties.exclude", excluded, "Regular expressions for the topic settings to leave out."),
			blacklist("config.properties"),
			builtInClass("config.property.filter.class", "Settings are chosen by config.properties.exclude.", "use config.properties.exclude",
				javaPackage+"DefaultConfigPropertyFilter"),
			{Name: "use.defaults.from", Default: "target", OneOf: []string{"source", "target"}, Doc: "The cluster whose defaults apply to the settings that a topic does not have."},
			flag("sync.topic.acls.enabled", true, "ACLs are never copied. Unless this is false, a warning says so."),
			flag("heartbeats.replication.enabled", true, "Copy topics of heartbeats even if topics does not match them."),
			{Name: "offset.lag.max", Type: connect.SettingLong, Default: "100", Check: connect.AtLeast(0), Doc: "The most records between two offset syncs."},
			replicas("offset-syncs.topic.replication.factor", "3", "the topic of offset syncs"),
			flag(stopPartitions, true, "Stop only the partition that cannot be copied, also if its last copied record cannot be verified. With false, the first case fails the task and the second gives a warning."),
			flag(brokerDefaults, false, "From a source older than Kafka 1.1, also copy the settings that a topic has from its broker."),
			patterns(changedTopics, "", "Regular expressions for topics that are copied on, instead of stopping, after the source has lost their records or created them again."),
		},
		remote.Ignored("sync.topic.acls.interval.seconds", "use.incremental.alter.configs", "add.source.alias.to.metrics"))
}

func checkpointSettings() []connect.Setting {
	return slices.Concat(
		[]connect.Setting{
			patterns("groups", ".*", "Regular expressions for the groups whose offsets are translated."),
			patterns("groups.exclude", "console-consumer-.*,connect-.*,__.*", "Regular expressions for the groups to leave out."),
			blacklist("groups"),
			builtInClass("group.filter.class", "Groups are chosen by groups and groups.exclude.", "use groups and groups.exclude", javaPackage+"DefaultGroupFilter"),
			replicas("checkpoints.topic.replication.factor", "3", "the topic of checkpoints"),
		},
		periodic("refresh.groups", true, "600", "Look for new groups."),
		periodic("emit.checkpoints", true, "60", "Write the translated offsets to the topic of checkpoints."),
		periodic("sync.group.offsets", false, "60", "Commit the translated offsets in the target, for groups that have no members there."))
}

func heartbeatSettings() []connect.Setting {
	return slices.Concat(
		periodic("emit.heartbeats", true, "1", "Write heartbeats."),
		[]connect.Setting{replicas("heartbeats.topic.replication.factor", "3", "the topic heartbeats")},
		remote.Ignored("enabled", sourceBrokers, "source.*"))
}

func flag(name string, byDefault bool, doc string) connect.Setting {
	return connect.Setting{Name: name, Type: connect.SettingBoolean, Default: fmt.Sprint(byDefault), Doc: doc}
}

func periodic(prefix string, enabled bool, seconds, doc string) []connect.Setting {
	return []connect.Setting{
		flag(prefix+".enabled", enabled, doc),
		{Name: prefix + ".interval.seconds", Type: connect.SettingLong, Default: seconds, Doc: "The time between two rounds of that; a negative one disables it."},
	}
}

func replicas(name, byDefault, topic string) connect.Setting {
	check := func(value string) error {
		if value != "-1" && connect.Between(1, math.MaxInt16)(value) != nil {
			return errors.New("must be from 1 to 32767, or -1 for the broker's default")
		}
		return nil
	}
	doc := "Replicas of " + topic + "; -1 for the broker's default."
	return connect.Setting{Name: name, Type: connect.SettingInt, Default: byDefault, Check: check, Doc: doc}
}

func patterns(name, byDefault, doc string) connect.Setting {
	check := func(value string) error {
		_, err := naming.Compile(connect.Config{name: value}.List(name))
		return err
	}
	return connect.Setting{Name: name, Type: connect.SettingList, Default: byDefault, Check: check, Doc: doc}
}

// builtInClass defines a setting for which Java loads a class. The first of the classes is the default.
func builtInClass(name, doc, remedy string, classes ...string) connect.Setting {
	var simple []string
	for _, class := range classes {
		simple = append(simple, class[strings.LastIndexByte(class, '.')+1:])
	}
	only := "Only " + strings.Join(simple, " or ") + " is supported"
	check := func(value string) error {
		if !slices.Contains(classes, value) && !slices.Contains(simple, value) {
			return errors.New(only + ": " + remedy)
		}
		return nil
	}
	doc += " " + only + "."
	return connect.Setting{Name: name, Type: connect.SettingClass, Default: classes[0], Importance: "LOW", Check: check, Doc: doc}
}

// validateAliases accepts an empty alias, with which older configurations keep the names of topics.
func validateAliases(c connect.Config) error {
	if _, given := c[sourceAlias]; !given {
		return &connect.SettingError{Name: sourceAlias, Message: fmt.Sprintf("Missing required configuration %q which has no default value.", sourceAlias)}
	}
	for _, name := range []string{sourceAlias, targetAlias, "replication.policy.separator"} {
		if client.CheckTopicName("x"+c.String(name)) != nil {
			return connect.InvalidSetting(name, "it is part of the names of topics, which have only letters, digits, '.', '_' and '-'")
		}
	}
	return nil
}

func validateFlow(c connect.Config) error {
	if err := validateAliases(c); err != nil || !c.Bool("enabled") {
		return err
	}
	consumer := clientSpec(c, sourceSide, consumerRole)
	if consumer.Properties["bootstrap.servers"] == "" && !c.Has("producer.override.bootstrap.servers") {
		return connect.InvalidSetting(sourceBrokers, "name the brokers to copy from, or set producer.override.bootstrap.servers to copy from the worker's cluster")
	}
	if _, err := parseReset(consumer.Properties[autoOffsetReset]); err != nil {
		return connect.InvalidSetting(consumer.Settings[autoOffsetReset], "%v", err)
	}
	return nil
}

func lacksCheckpoints(c connect.Config) bool {
	_, syncs := interval(c, "sync.group.offsets")
	return syncs && c.Bool("enabled") && !emitsCheckpoints(c)
}

func validateCheckpoints(c connect.Config) error {
	if lacksCheckpoints(c) {
		return connect.InvalidSetting("sync.group.offsets.enabled", "it needs emit.checkpoints.enabled=true and emit.offset-syncs.enabled=true")
	}
	return validateFlow(c)
}

// shortestInterval replaces an interval of 0, so that no loop spins.
const shortestInterval = 50 * time.Millisecond

// interval reads a pair of settings that periodic has defined.
func interval(c connect.Config, prefix string) (_ time.Duration, enabled bool) {
	seconds := c.Int64(prefix + ".interval.seconds")
	every := time.Duration(min(max(seconds, 0), math.MaxInt32)) * time.Second
	return max(every, shortestInterval), c.Bool(prefix+".enabled") && seconds >= 0
}

func policyOf(c connect.Config) naming.Policy {
	p := naming.Policy{
		Source: c.String(sourceAlias), Target: c.String(targetAlias), Separator: c.String("replication.policy.separator"),
		InternalSeparator: ".", Identity: strings.HasSuffix(c.String("replication.policy.class"), identityPolicy),
	}
	if c.Bool("replication.policy.internal.topic.separator.enabled") {
		p.InternalSeparator = p.Separator
	}
	return p
}

// patternsOf returns patterns that match nothing if the setting is invalid, which validation reports.
func patternsOf(c connect.Config, name string) naming.Patterns {
	p, _ := naming.Compile(c.List(name))
	return p
}

func filterOf(c connect.Config, name string) naming.Filter {
	return naming.Filter{Include: patternsOf(c, name), Exclude: patternsOf(c, name+".exclude")}
}

func topicsOf(c connect.Config) naming.Topics {
	return naming.Topics{Policy: policyOf(c), Filter: filterOf(c, "topics"), WithHeartbeats: c.Bool("heartbeats.replication.enabled")}
}
