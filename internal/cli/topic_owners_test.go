// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/broker/services"
	"gregor/internal/cli/command"
	"gregor/internal/client/admin"
	"gregor/internal/client/topicowner"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func awaitDoctor(t *testing.T, b *brokertest.Broker, want string) {
	t.Helper()
	await.Until(t, "the finding "+want, func() (bool, string) {
		var out bytes.Buffer
		Main(t.Context(), []string{"gregor", "doctor", "-b", b.Addr(), "--metrics", b.Services().HTTPAddr()}, &Env{Out: &out, Err: &out})
		return strings.Contains(out.String(), want), out.String()
	})
}

func TestTopicsOfRunningServicesNeedForce(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.With(services.All()), brokertest.Override("gregor.http.listener=127.0.0.1:0"),
		brokertest.Override("registry.enable=true"), brokertest.Override("connect.enable=true"),
		brokertest.Override("registry.kafkastore.topic=types"), brokertest.Override("connect.config.storage.topic=jobs"),
		brokertest.Override("connect.offset.storage.partitions=1"), brokertest.Override("connect.status.storage.partitions=1"))
	user := terminal{t, []string{"-b", b.Addr()}}
	for _, topic := range []string{"types", "_schemas", "table", "shop-totals-changelog"} {
		b.Topic(topic, 1, "cleanup.policy=compact")
	}
	b.Topic("jobs", 2, "cleanup.policy=compact")
	user.expect("", "group seek shop -t table --to 0 --execute", 0, "")

	var rows []topicRow
	assert.NoError(t, json.Unmarshal([]byte(user.expect("", "topic list --json", 0, "")), &rows))
	for _, r := range rows {
		assert.Equal(t, "whether "+r.Topic+" has an owner", r.Owner != nil, r.Topic != "table")
		assert.Equal(t, "whether "+r.Topic+" is compacted", r.Compacted != nil && *r.Compacted, true)
	}
	table := user.expect("", "topic list", 0, "note: owned by the schema registry (running as group schema-registry): types")
	assert.Equal(t, "whether the table names an owner", strings.Contains(table, "registry"), false)
	user.expect("", "topic show jobs", 0, "owner: Connect (running as group connect-cluster)")
	user.expect("", "topic show jobs --clients --json", 0, `"evidence": "running"`)

	for _, line := range []string{"delete table types", "delete jobs", "delete types --dry-run", "grow types -p 3", "grow jobs -p 3"} {
		user.expect("", "topic "+line, 1, "anyway, use --force")
	}
	user.expect("", "topic trim types --before end", 1, "ids are given out again")
	user.expect("", "config set types cleanup.policy=delete --dry-run", 0, "ids are given out again")
	const grown = "topics: [{name: types, partitions: 2, config: {cleanup.policy: compact}}]"
	user.expect(grown, "apply -f - --dry-run", 0, "more than one partition")
	plan := user.expect("", "topic delete _schemas --dry-run", 0, "the schema registry (judging by the name)")
	assert.Equal(t, "whether the plan calls the topic unread", strings.Contains(plan, "No group"), false)
	user.expect("", "topic grow shop-totals-changelog -p 2", 0, "the Streams application shop ")
	user.expect("", "topic delete shop-totals-changelog table", 0, "the application loses state")

	awaitDoctor(t, b, "cannot work: config.storage.topic: unusable internal topic: jobs has 2 partitions")
	user.expect("", "config set _schemas cleanup.policy=delete", 0, "")
	awaitDoctor(t, b, "gregor config set _schemas cleanup.policy=compact")
	terminal{t, []string{"-r", b.URL("registry")}}.expect(`"long"`, "schema register orders-value -", 0, "")
	user.expect("", "topic grow types -p 2 --force", 0, "cannot use a topic with more than one partition")
	awaitDoctor(t, b, "The schema registry cannot start with the topic types")
	user.expect("", "topic delete types --force", 0, "deleted types")
	awaitDoctor(t, b, "cannot work: cannot read topic types: it was deleted")
}

func TestProblemOfAServiceNamesNoHiddenTopic(t *testing.T) {
	t.Parallel()
	b, root, sasl := startWithLogins(t)
	b.Services().AddDescription(func() activity.Service {
		return activity.Service{Name: activity.ConnectService, Group: "g", Topics: []string{"jobs"}, OrderedTopic: "jobs", Problem: "jobs"}
	})
	root.expect("secret\n", "user add ann", 0, "")
	root.expect("users: [{name: ann, acls: [{cluster: true, allow: [describe]}]}]", "apply -f -", 0, "")

	c := command.Connection{Env: &Env{Err: t.Output()}, Brokers: sasl, Overrides: map[string]string{
		"security.protocol": "SASL_PLAINTEXT", "sasl.username": "ann", "sasl.password": "secret",
	}}
	cl := assert.Must(c.NewClient())
	defer cl.Close()

	var reports string
	await.Until(t, "the report of the problem", func() (bool, string) {
		reports = fmt.Sprint(topicowner.ReadServices(t.Context(), cl))
		return strings.Contains(reports, "shown only to a user"), reports
	})
	assert.Equal(t, "whether "+reports+" names the topic", strings.Contains(reports, "jobs"), false)
}

func TestGlobalTableNamesItsApplication(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, "group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
		"group.streams.max.session.timeout.ms=600000", "group.streams.session.timeout.ms=600000")
	r.Topic("lines", 1)
	r.Topic("rates", 1)
	r.joinStreams("shop")
	r.expect("topic list --json", `0: .*"topic": "rates"[^}]*"owner": null, "compacted": false`)

	req := &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: "shop", MemberID: "m"}
	req.TopologyDescription.GlobalStores = []kmsg.TopologyDescriptionGlobalStore{{
		Source:    kmsg.TopologyDescriptionNode{Name: "source", NodeType: 1, SourceTopics: []string{"rates"}},
		Processor: kmsg.TopologyDescriptionNode{Name: "table", NodeType: 2},
	}}
	assert.Must(admin.AskCoordinator(t.Context(), r.client(), "shop", req))
	r.await("topic delete rates --dry-run", `0: .*the Streams application shop \(as a global table\)`)
}
