// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
)

// These are all properties that Debezium 3.7 defines or documents. TestDebezium compares the settings with those of its jar.
const implemented = `database.hostname database.port database.user database.password database.dbname database.query.timeout.ms
	skip.messages.without.change database.initial.statements topic.prefix tombstones.on.delete binary.handling.mode
	schema.name.adjustment.mode field.name.adjustment.mode event.converting.failure.handling.mode decimal.handling.mode
	time.precision.mode hstore.handling.mode interval.handling.mode message.prefix.include.list
	message.prefix.exclude.list publish.via.partition.root lsn.flush.mode flush.lsn.source unavailable.value.placeholder
	skipped.operations provide.transaction.metadata message.key.columns column.propagate.source.type
	datatype.propagate.source.type include.unknown.datatypes snapshot.include.collection.list
	snapshot.select.statement.overrides snapshot.mode event.processing.failure.handling.mode extended.headers.enabled
	guardrail.collections.max guardrail.collections.limit.action heartbeat.interval.ms heartbeat.topics.prefix
	heartbeat.action.query table.include.list table.exclude.list column.exclude.list column.include.list
	schema.include.list schema.exclude.list database.sslmode database.sslcert database.sslkey database.sslpassword
	database.sslrootcert plugin.name slot.name publication.name publication.autocreate.mode
	replica.identity.autoset.values slot.failover slot.stream.params slot.max.retries slot.retry.delay.ms
	status.update.interval.ms column.mask.hash.SHA-256.with.salt.a column.mask.hash.v2.SHA-256.with.salt.a
	column.mask.with.3.chars column.truncate.to.3.chars money.fraction.digits offset.mismatch.strategy topic.delimiter
	topic.heartbeat.name topic.heartbeat.prefix topic.transaction signal.data.collection signal.enabled.channels
	signal.kafka.topic signal.kafka.bootstrap.servers incremental.snapshot.chunk.size`

var harmless = map[string]string{
	"they depend on a property that is refused": `notification.sink.topic.name notification.http.url
		notification.http.timeout.ms notification.http.retries notification.http.allow.private.networks
		snapshot.mode.custom.name snapshot.mode.configuration.based.snapshot.data
		snapshot.mode.configuration.based.snapshot.schema snapshot.mode.configuration.based.start.stream
		snapshot.mode.configuration.based.snapshot.on.schema.error snapshot.mode.configuration.based.snapshot.on.data.error
		snapshot.query.mode.custom.name
		openlineage.integration.config.file.path openlineage.integration.job.namespace openlineage.integration.job.description
		openlineage.integration.job.tags openlineage.integration.job.owners
		openlineage.integration.dataset.kafka.bootstrap.servers`,
	"incremental snapshots write nothing, follow changes of the schema, and take signals at once": `read.only
		incremental.snapshot.allow.schema.changes incremental.snapshot.watermarking.strategy
		signal.emit.failure.max.retries signal.emit.failure.backoff.ms
		internal.signal.synchronous.batch.size internal.signal.processor.semaphore.wait.ms signal.poll.interval.ms`,
	"the task's memory budget bounds the buffers": `memory.management.schemas.class memory.management.tables.class snapshot.fetch.size query.fetch.size max.queue.size
		max.batch.size max.queue.size.in.bytes topic.cache.size`,
	"records are passed on when they are ready": `snapshot.delay.ms streaming.delay.ms poll.interval.ms poll.dispatch.interval.ms`,
	"a snapshot is one consistent transaction that locks its tables, and reads them in turn": `snapshot.max.threads snapshot.max.threads.multiplier legacy.snapshot.max.threads internal.legacy.snapshot.max.threads
		snapshot.lock.timeout.ms internal.snapshot.scan.all.columns.force snapshot.tables.order.by.row.count
		snapshot.isolation.mode snapshot.locking.mode snapshot.locking.mode.custom.name`,
	"the runtime restarts a task without limit, and has its own timeouts": `database.tcpKeepAlive retriable.restart.connector.wait.ms errors.max.retries connection.validation.timeout.ms
		executor.shutdown.timeout.ms lsn.flush.timeout.ms lsn.flush.timeout.action`,
	"they concern Java's metrics, logs and checks": `internal.log.position.check.enable internal.advanced.metrics.enable custom.sanitize.pattern statistics.metrics.enabled
		internal.offset.activity.monitor.interval.ms custom.metric.tags`,
	"they do not change the records of Debezium's connector either": `include.schema.comments schema.refresh.mode table.ignore.builtin database.include.list database.exclude.list`,
}

// refused also has values of implemented properties, and names of earlier versions.
const refused = `topic.naming.strategy=io.debezium.schema.DefaultTopicNamingStrategy converters=isbn post.processors=reselector
	transaction.metadata.factory=a.Own sourceinfo.struct.maker=a.Own database.connection.factory.class=a.Own
	database.sslfactory=a.Own signal.enabled.channels=jmx
	notification.enabled.channels=sink openlineage.integration.enabled=true snapshot.query.mode=custom
	xmin.fetch.interval.ms=1000 slot.drop.on.stop=true snapshot.mode=custom snapshot.mode=configuration_based
	time.precision.mode=structured slot.stream.params=add-tables=a table.whitelist=a column.blacklist=a`

// settingOf does not count the prefix that passes options to the driver.
func settingOf(name string) (connect.Setting, bool) {
	all := settings()
	i := slices.IndexFunc(all, func(s connect.Setting) bool { return s.Name == name })
	if i < 0 {
		i = slices.IndexFunc(all, func(s connect.Setting) bool {
			prefix, wildcard := strings.CutSuffix(s.Name, "*")
			return wildcard && prefix != "database." && strings.HasPrefix(name, prefix)
		})
	}
	return all[max(i, 0)], i >= 0
}

func TestEveryPropertyIsImplementedHarmlessOrRefused(t *testing.T) {
	for name := range strings.FieldsSeq(implemented) {
		if s, found := settingOf(name); !found || s.Ignored {
			t.Errorf("%s is unknown or ignored, want it implemented", name)
		}
	}
	for reason, names := range harmless {
		for name := range strings.FieldsSeq(names) {
			if s, found := settingOf(name); !found || !s.Ignored {
				t.Errorf("%s is unknown or has an effect, want it ignored, because %s", name, reason)
			}
		}
	}
	for setting := range strings.FieldsSeq(refused) {
		if message := refusalOf(t, setting); !strings.Contains(message, "use ") && !strings.Contains(message, "remove ") &&
			!strings.Contains(message, javaWorker) {
			t.Errorf("%s gives %q, want a remedy", setting, message)
		}
	}
}

func TestWrongValuesAreRefused(t *testing.T) {
	if _, err := Plugin().Configure(config("database.hostname=::1", "database.initial.statements=SET a = ';;'; SET b = 1")); err != nil {
		t.Fatal(err)
	}
	for _, setting := range []string{
		"database.hostname=a/b?sslmode=disable", "database.hostname=a:x:[", "slot.name=a'b", "slot.name=", "publication.name=a,b",
		"topic.prefix=a b", "skipped.operations=x", "replica.identity.autoset.values=a:SOME", "replica.identity.autoset.values=(:FULL",
		"snapshot.select.statement.overrides=public.a", "snapshot.include.collection.list=(", "signal.data.collection=signals",
	} {
		refusalOf(t, setting)
	}
}

func refusalOf(t *testing.T, setting string) string {
	_, err := Plugin().Configure(config(setting))
	refusal, ok := errors.AsType[*connect.SettingError](err)
	if !ok || !strings.HasPrefix(setting, refusal.Name+"=") {
		t.Errorf("%s gives %v, want a refusal of that setting", setting, err)
		return ""
	}
	return refusal.Message
}

func TestOnlyConnectorsUnderOurNameHaveOurDefaults(t *testing.T) {
	for settings, want := range map[string]bool{
		"connector.class=PostgresConnector": false,
		"connector.class=postgres-cdc":      true,
	} {
		c, _ := Plugin().Configure(config(strings.Fields(settings + " publication.autocreate.mode=filtered")...))
		got := []bool{c.Bool("gregor.topic.escape"), c.Bool(readNewTables), Plugin().ChainDefaults(c) != nil}
		if slices.Contains(got, !want) {
			t.Errorf("%s: escaping, reading new tables and keeping NULL are %v, want all %t", settings, got, want)
		}
	}
}

func TestAnExactCopyRefusesLossyProperties(t *testing.T) {
	for _, setting := range []string{"time.precision.mode=connect", "decimal.handling.mode=double", "skipped.operations=d"} {
		if _, err := Plugin().Configure(config("gregor.exact.copy=true", setting)); err == nil {
			t.Errorf("%s is accepted, want a refusal", setting)
		}
	}
}

func TestOnlyAnExactCopyFollowsTruncate(t *testing.T) {
	for exact, want := range map[string]bool{"true": true, "false": false} {
		_, err := Plugin().Configure(config("gregor.exact.copy="+exact, "gregor.exact.copy.truncate=follow"))
		if (err == nil) != want {
			t.Errorf("gregor.exact.copy=%s: %v, want it accepted: %t", exact, err, want)
		}
	}
}
