// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

// properties names a broker to which the tests of this file never connect.
func properties(settings string) client.Properties {
	p := client.Properties{"bootstrap.servers": "127.0.0.1:1"}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		p[name] = value
	}
	return p
}

func TestProducerProperties(t *testing.T) {
	for settings, c := range map[string]struct {
		option any
		want   string
	}{
		"acks=1":                    {kgo.DisableIdempotentWrite, "true"},
		"acks=all":                  {kgo.DisableIdempotentWrite, "false"},
		"retries=3":                 {kgo.RecordRetries, "3"},
		"linger.ms=25":              {kgo.ProducerLinger, "25ms"},
		"buffer.memory=4096":        {kgo.MaxBufferedBytes, "4096"},
		"request.timeout.ms=200000": {kgo.RecordDeliveryTimeout, "3m20s"},
		"transactional.id=t":        {kgo.TransactionTimeout, "1m0s"},
		"transactional.id=t transaction.timeout.ms=5000": {kgo.TransactionTimeout, "5s"},
	} {
		opts, err := properties(settings).ProducerOptions(io.Discard, 0)
		assert.NoError(t, err)
		if got := fmt.Sprint(newClient(t, opts...).OptValue(c.option)); got != c.want {
			t.Errorf("%s: %s, want %s", settings, got, c.want)
		}
	}
}

func TestRefusedProperties(t *testing.T) {
	producer := func(p client.Properties) error {
		_, err := p.ProducerOptions(io.Discard, 0)
		return err
	}
	consumer := func(p client.Properties) error {
		_, _, err := p.ConsumerOptions(io.Discard)
		return err
	}
	shareConsumer := func(p client.Properties) error {
		_, err := p.ShareConsumer(io.Discard, "t")
		return err
	}
	for _, c := range []struct {
		open           func(client.Properties) error
		settings, want string
	}{
		{producer, "bootstrap.servers=host:port", "Invalid url"},
		{producer, "acks=2", "configuration acks"},
		{producer, "acks=1 enable.idempotence=true", "Must set acks to all"},
		{producer, "compression.type=zip", "compression.type"},
		{producer, "max.in.flight.requests.per.connection=6", "at most 5"},
		{producer, "delivery.timeout.ms=1", "linger.ms + request.timeout.ms"},
		{producer, "security.protocol=TLS", "security.protocol"},
		{producer, "security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN", "sasl.jaas.config"},
		{consumer, "isolation.level=serializable", "isolation.level"},
		{consumer, "auto.offset.reset=middle", "auto.offset.reset"},
		{consumer, "auto.offset.reset=by_duration:1h", "auto.offset.reset"},
		{consumer, "group.id=g group.protocol=streams", "group.protocol"},
		{consumer, "group.id=g group.protocol=consumer group.remote.assignor=own", "group.remote.assignor"},
		{consumer, "group.id=g partition.assignment.strategy=StickyAssignor,RoundRobinAssignor,Own", "Class Own"},
		{shareConsumer, "group.id=g auto.offset.reset=earliest", "cannot be set when using a share group"},
		{shareConsumer, "group.id=g share.acquire.mode=all", "share.acquire.mode"},
	} {
		if err := c.open(properties(c.settings)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v, want one with %q", c.settings, err, c.want)
		}
	}
}

func TestArgumentsOverrideTheFileWhichOverridesDefaults(t *testing.T) {
	path := filepath.Join(t.TempDir(), "client.properties")
	assert.NoError(t, os.WriteFile(path, []byte("client.id=file\nmetadata.max.age.ms=1000\n"), 0o600))
	opts, err := client.FileOptions(path, properties("client.id=default"), map[string]string{"metadata.max.age.ms": "2000"}, io.Discard)
	assert.NoError(t, err)
	cl := newClient(t, opts...)
	if got, want := fmt.Sprint(cl.OptValue(kgo.ClientID), " ", cl.OptValue(kgo.MetadataMaxAge)), "file 2s"; got != want {
		t.Errorf("client.id and metadata.max.age.ms = %s, want %s", got, want)
	}
}
