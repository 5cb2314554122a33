// SPDX-License-Identifier: Apache-2.0

package config

import (
	"crypto/tls"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

const (
	tlsListener    = "listeners=SSL://localhost:9092\nssl.keystore.location=/k\n"
	onlyBroker     = "process.roles=broker\ncontroller.listener.names=CONTROLLER\n"
	onlyController = "process.roles=controller\nlisteners=CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n"
)

// Kafka 4.4 starts with each of these files.
func TestFilesThatStartKafka(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		file    string
		holds   func(b *Broker) bool
		warning string
	}{
		{"log.retention.hours=0\nlog.retention.minutes=5", func(b *Broker) bool { return b.TopicDefaults.RetentionMs == 300_000 }, ""},
		{"log.retention.minutes=0\nlog.retention.ms=7", func(b *Broker) bool { return b.TopicDefaults.RetentionMs == 7 }, ""},
		{"log.cleaner.min.cleanable.ratio=0.25d", func(b *Broker) bool { return b.TopicDefaults.MinCleanableDirtyRatio == 0.25 }, ""},
		{
			tlsListener + "ssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1",
			func(b *Broker) bool {
				return b.TLS("SSL").MinVersion == tls.VersionTLS12 && b.TLS("SSL").MaxVersion == tls.VersionTLS12
			},
			"only the others are used: TLSv1.1, TLSv1",
		},
		{
			tlsListener + "ssl.cipher.suites=TLS_DHE_RSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
			func(b *Broker) bool { return len(b.TLS("SSL").CipherSuites) == 1 },
			"only the others are used: TLS_DHE_RSA_WITH_AES_256_GCM_SHA384",
		},
		{
			tlsListener + "ssl.protocol=SSL",
			func(b *Broker) bool { return b.TLS("SSL").MinVersion == tls.VersionTLS12 }, "only the others are used: SSL",
		},
		{
			tlsListener + "listener.name.ssl.ssl.client.auth=REQUIRED",
			func(b *Broker) bool { return b.TLS("SSL").ClientAuth == ClientAuthRequired }, "",
		},
		{
			"listeners=A://localhost:1\nlistener.security.protocol.map=A:PLAINTEXT, A:PLAINTEXT,",
			func(b *Broker) bool { return b.Protocol("A") == "PLAINTEXT" }, "",
		},
		{"max.connections.per.ip.overrides=box : 5,", func(b *Broker) bool { return b.Network.MaxPerIPOverrides["box"] == 5 }, ""},
		{
			onlyBroker + "controller.quorum.bootstrap.servers=CONTROLLER://c:9093",
			func(b *Broker) bool { return b.QuorumBootstrap[0] == "c:9093" }, "",
		},
		{onlyBroker + "controller.quorum.voters=2@CONTROLLER://c:9093", func(b *Broker) bool { return b.QuorumVoters[0].Addr == "c:9093" }, ""},
		{
			onlyController + "advertised.listeners=PLAINTEXT://box:9092\ninter.broker.listener.name=plaintext",
			func(b *Broker) bool { return len(b.Advertised) == 0 && b.ListenerOfBrokers == "PLAINTEXT" }, "",
		},
		{onlyController + "early.start.listeners=CONTROLLER", func(b *Broker) bool { return b.IsController }, "has no effect"},
	} {
		s, err := load(t, c.file, Options{})
		if err != nil {
			t.Errorf("%q: %v", c.file, err)
			continue
		}
		warnings := strings.Join(s.Warnings(), "\n")
		if !c.holds(s.Broker()) || !strings.Contains(warnings, c.warning) || (c.warning == "") != (warnings == "") {
			t.Errorf("%q: the view is as expected: %v; warnings %q, want %q", c.file, c.holds(s.Broker()), warnings, c.warning)
		}
	}
}

func TestTheRetentionThatCountsMustNotBeZero(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"log.retention.hours=0", "log.retention.hours=1\nlog.retention.minutes=0", "log.retention.ms=0"} {
		_, err := load(t, file, Options{})
		assert.Result(t, file, "", err, "error: must be -1 (for ever) or at least 1")
	}
}

func TestAControllerInPlaintextByDefaultIsReported(t *testing.T) {
	t.Parallel()
	const combined = "controller.listener.names=CONTROLLER\nssl.keystore.location=/k\nlisteners=CONTROLLER://:9093,"
	for file, want := range map[string]bool{
		combined + "SSL://:9092":       true,
		combined + "PLAINTEXT://:9092": false,
		combined + "SSL://:9092\nlistener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT": false,
		onlyBroker + tlsListener + "controller.quorum.voters=2@c:9093":                        true,
		tlsListener: false,
	} {
		warnings := strings.Join(mustLoad(t, file, Options{}).Warnings(), "\n")
		assert.Equal(t, file, strings.Contains(warnings, "listener CONTROLLER has neither encryption nor authentication"), want)
	}
}
