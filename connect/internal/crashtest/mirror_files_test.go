// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/connect/mirror"
	"gregor/internal/client/javalogin"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/security/sasl/oauth/oauthtest"
	"gregor/internal/service/connect/server"
	"gregor/internal/testing/assert"
)

const (
	plainFile = `clusters = A, B
		A.bootstrap.servers = SOURCE
		B.bootstrap.servers = TARGET
		A->B.enabled = true
		replication.factor = 1
		offset-syncs.topic.replication.factor = 1
		checkpoints.topic.replication.factor = 1
		heartbeats.topic.replication.factor = 1
		offset.storage.partitions = 1
		status.storage.partitions = 1
		`
	envProvider = "config.providers=env | config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider | "
)

// file returns plainFile with further lines, which " | " separates.
func (f *flow) file(lines string) connect.Config {
	text := strings.NewReplacer("SOURCE", f.source.Addr(), "TARGET", f.target.Addr(), " | ", "\n").Replace(plainFile + lines)
	all, err := config.ParseProperties([]byte(text))
	assert.NoError(f.t, err)
	return config.Last(all)
}

// runFile does what connect-mirror-maker does, until the test ends. Warnings and errors go to the log.
func (f *flow) runFile(properties connect.Config) {
	file, err := mirror.ParseFile(properties, nil)
	assert.NoError(f.t, err)
	process := server.Dedicated{Log: slog.New(slog.NewTextHandler(&f.log, nil))}
	process.Logins = javalogin.New(nil) // No file here names a login of AWS.
	process.Log.Warn("configuration", "warnings", file.Warnings)
	for _, each := range file.Flows {
		process.Flows = append(process.Flows, server.Flow{
			Source: each.Source, Target: each.Target, Worker: each.Worker, Connectors: each.Connectors, Plugins: each.Plugins,
		})
	}

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { process.Log.Error("the process has ended", "error", process.Run(ctx)) })
	f.t.Cleanup(running.Wait)
	f.t.Cleanup(cancel)
}

// TestMirrorFiles runs the forms of files that people write for Java's MirrorMaker. The source has the topics t and u.
func TestMirrorFiles(t *testing.T) {
	var running sync.WaitGroup
	slots := make(chan struct{}, 6) // Each case has two brokers.
	for name, c := range map[string]struct{ lines, copyName, value, leftOut, warning string }{
		"blacklists":             {lines: `topics.blacklist = .*[\-\.]own, u | groups.blacklist = tmp-.* | config.properties.blacklist = flush.*`, leftOut: "A.u"},
		"a quoted blacklist":     {lines: `A->B.topics.blacklist="*.own,__.*"`},
		"other separators":       {lines: "clusters A, B | tasks.max: 2 | ---%<--- | Replication.factor=3", warning: "Replication.factor has no effect"},
		"comments after values":  {lines: "B->A.enabled = false # standby | tasks.max = 2 // cores", warning: "a comment needs a line"},
		"errors in an idle flow": {lines: "B->A.enabled = no | B->A.topics = * | B->A.topic.filter.class = com.example.Own"},
		"empty aliases":          {lines: "source.cluster.alias = | target.cluster.alias = | replication.policy.separator =", copyName: "t"},
		"a quoted separator":     {lines: `source.cluster.alias = | replication.policy.separator = ""`, copyName: "t"},
		"other aliases":          {lines: "source.cluster.alias = west | target.cluster.alias = east", copyName: "west.t"},
		"a published policy":     {lines: "replication.policy.class = com.amazonaws.kafka.samples.CustomMM2ReplicationPolicy", copyName: "t"},
		"listener names":         {lines: "A.bootstrap.servers = PLAINTEXT://SOURCE | B.bootstrap.servers = PLAINTEXT://TARGET, EXTERNAL_1://TARGET,"},
		"a spare alias":          {lines: "clusters = A, B, C", warning: "A->C writes no heartbeats"},
		"brokers of the flow":    {lines: "A.bootstrap.servers = | A->B.source.cluster.bootstrap.servers = SOURCE"},
		"byte converters":        {lines: "key.converter = org.apache.kafka.connect.converters.ByteArrayConverter | B.internal.key.converter = x"},
		"JSON converters":        {lines: "value.converter = org.apache.kafka.connect.json.JsonConverter", value: `{"schema":{"type":"bytes","optional":true},"payload":"YQ=="}`, warning: "the copies differ"},
		"groups, no checkpoints": {lines: "sync.group.offsets.enabled = true | emit.checkpoints.enabled = false", warning: "does not copy the offsets"},
		"tuned clusters":         {lines: "A.max.poll.records = 9000 | B.compression.type = gzip | B.buffer.memory = 400000000 | B.message.max.bytes = 30000000"},
		"tuned clients":          {lines: "B.producer.max.in.flight.requests.per.connection = 10 | A.producer.acks = 1 | A.consumer.group.id = g | A.consumer.client.dns.lookup = default"},
		"blank stores":           {lines: "B.ssl.keystore.location = | A.ssl.truststore.location = | A.sasl.kerberos.service.name = kafka | A.topics.whitelist = t"},
		"old workers":            {lines: "B.connect.protocol = eager | B.rest.port = 8083 | B.rest.extension.classes = com.example.Own | metric.reporters = com.example.Own"},
		"a circle":               {lines: "replication.policy.class = a.IdentityReplicationPolicy | B->A.enabled = true | B->A.topics = u", copyName: "t", leftOut: "u", warning: "The other topics are being copied"},
		"an invalid flow":        {lines: "B->A.enabled = true | B->A.topic.filter.class = com.example.Own", warning: "a connector is invalid"},
		"an invalid connector":   {lines: "groups = *", warning: "connector=MirrorCheckpointConnector"},
		"harmless classes":       {lines: "forwarding.admin.class = a.B | B.connector.client.config.override.policy = a.C | A.consumer.interceptor.classes = a.D | B.producer.partitioner.class = a.E | B.config.providers = own", warning: "a.D of A.consumer"},
		"removed settings":       {lines: "use.incremental.alter.configs = never | add.source.alias.to.metrics = true | auto.include.jmx.reporter = false"},
		"another site's secret":  {lines: envProvider + "config.providers = env, vault | B->A.source.cluster.sasl.jaas.config = ${env:MIRROR_UNSET}", warning: "MIRROR_UNSET"},
	} {
		running.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) {
				f := newFlow(t)
				f.source.Topic("u", 1)
				f.source.write("t", "a")

				f.runFile(f.file(c.lines))
				f.awaitEqual("the copy", "["+cmp.Or(c.value, "a")+"]", func() any { return f.Values(cmp.Or(c.copyName, "A.t")) })
				f.awaitLog(c.warning)

				listed, err := f.target.admin.ListTopics(t.Context())
				if listed.Has(c.leftOut) || err != nil {
					t.Errorf("the target has %v, %v, want no %s", listed.Names(), err, c.leftOut)
				}
			})
		})
	}
	running.Wait()
}

func TestMirrorFileWithoutANeededSecret(t *testing.T) {
	f := newFlow(t)
	f.runFile(f.file(envProvider + "A->B.source.cluster.ssl.key.password = ${env:MIRROR_UNSET}"))
	f.awaitLog("a connector is invalid", "MIRROR_UNSET")
}

func TestMirrorFileWithAJAASFile(t *testing.T) {
	f := newFlow(t)
	f.source = newSecuredSite(t)
	f.source.Topic("t", 1)
	writeTo(t, f.source.client, "t", "a")
	f.source.grant("*", kadm.OpAll)
	f.source.allow(kadm.NewACLs().Groups("*"), kadm.OpAll)

	file := f.source.login(f.file(`refresh.topics.interval.seconds = 1 | A.ssl.enabled.protocols = TLSv1.2,TLSv1.1,TLSv1
		A.ssl.protocol = TLS | A.ssl.endpoint.identification.algorithm = | A.ssl.keystore.location =`), "A.", "right-password")
	path := filepath.Join(t.TempDir(), "jaas.conf")
	assert.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "\ufeffKafkaClient {\r\n%s\r\n};", file["A.sasl.jaas.config"]), 0o600))
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+path)
	delete(file, "A.sasl.jaas.config")

	f.runFile(file)
	f.awaitCopy("a")
	f.awaitEqual("whether the source's worker writes heartbeats", "true", func() any { return len(f.Records("A.heartbeats")) > 0 })
	stored := fmt.Sprint(f.Values("mm2-configs.A.internal"))
	if !strings.Contains(stored, "jaas.conf") || strings.Contains(stored+f.log.String(), "right-password") {
		t.Errorf("want the file's name and no password in the stored connectors and the log:\n%s\n%s", stored, &f.log)
	}
}

// Workers, producers and the connectors' own clients all use the login, whose token is not stored.
func TestMirrorFileWithAForeignLoginAndProvider(t *testing.T) {
	issuer := oauthtest.New(t)
	f := newFlow(t)
	file := f.file(`security.protocol = SASL_SSL | sasl.mechanism = OAUTHBEARER | config.providers = p
		sasl.login.callback.handler.class = io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler`)
	start := func(alias string) *site {
		options := []brokertest.Option{brokertest.Secure()}
		for _, setting := range append(issuer.Settings(), "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER") {
			options = append(options, brokertest.Override(setting))
		}
		s := newSite(t, options...)
		s.login(file, alias+".", "")
		delete(file, alias+".sasl.mechanism")
		delete(file, alias+".sasl.jaas.config")
		return s
	}
	f.source, f.target = start("A"), start("B")
	f.source.Topic("t", 1)
	writeTo(t, f.source.User("admin"), "t", "a")

	token := issuer.Token(map[string]any{"sub": "admin"})
	file["sasl.jaas.config"] = jaas.OAuthModule + ` required oauth.access.token="${p:own/mm:token}";`
	file["config.providers.p.class"] = config.FetchedProvider
	file[config.References(file["sasl.jaas.config"])[0].FetchedValue()] = token
	f.runFile(file)

	reader := f.target.User("admin", kgo.ConsumeTopics("A.t", "mm2-configs.A.internal"), kgo.MetadataMinAge(50*time.Millisecond))
	var read string
	f.awaitEqual("whether the copy and the connectors are there", "true", func() any {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		reader.ForceMetadataRefresh()
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { read += r.Topic + "=" + string(r.Value) })
		return strings.Contains(read, "A.t=a") && strings.Contains(read, "${p:own/mm:token}")
	})
	if strings.Contains(read+f.log.String(), token) {
		t.Errorf("want no token in the stored connectors and the log:\n%s\n%s", read, &f.log)
	}
}
