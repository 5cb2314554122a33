//go:build interop

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// awaitDryRun waits, because Kafka applies a change in the background.
func (c *cluster) awaitDryRun(pattern string) {
	c.t.Helper()
	var said string
	await.Match(c.t, func() string {
		r := c.run(c.nodes[0], "takeover", "check")
		said = r.Out + r.Errs
		return said
	}, pattern)
	c.t.Log(said)
}

func TestRefusalsAndTheirRemedies(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	c := newCluster(t, source{release: "2.8", roles: []string{combined}, withZooKeeper: true})
	c.startKafka()
	s := newSample(c)
	s.create("orders", 1, map[string]*string{"message.format.version": new("2.8")})
	s.produce(s.producer(), "orders", 0, 100, 100)
	c.awaitDryRun(`(?s)"message.format.version" of topic "orders" is dropped.*can be taken over`)

	password := kadm.AlterConfig{Name: "listener.name.sasl.ssl.key.password", Value: new("plum")}
	assert.Must(s.admin.AlterBrokerConfigs(s.ctx, []kadm.AlterConfig{password}, 1))
	c.awaitDryRun(`(?s)ssl.key.password" is encrypted.*would be refused`)
	assert.Must(s.admin.AlterBrokerConfigs(s.ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: password.Name}}, 1))

	s.create("ancient", 1, map[string]*string{"message.format.version": new("0.10.2")})
	s.produce(s.producer(kgo.DisableIdempotentWrite()), "ancient", 0, 100, 100)
	c.awaitDryRun(`(?s)or 1: ancient.*would be refused`)
	c.stop()
	checksums := c.checksums()
	wantOutput(t, "the start", c.run(c.nodes[0], "server", "-o", "gregor.kafka.takeover=true"), 1, "or 1: ancient")
	wantText(t, "Kafka's files after the refusal", c.checksums(), checksums)

	c.startKafka()
	fixture.Check(t, await.Success(patience, func() error { // The broker answers before it knows the topics.
		_, err := s.admin.DeleteTopic(s.ctx, "ancient")
		return err
	}))
	c.awaitDryRun("can be taken over")
}
