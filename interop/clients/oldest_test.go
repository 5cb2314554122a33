//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"path/filepath"
	"testing"

	"gregor/interop/fixture"
)

// oldestClients are the oldest versions of the libraries that Kafka 4.4 serves (KIP-896). The programs are
// those of the current versions, which use only what these have, but for their admin clients.
func oldestClients() []fixture.Client {
	oldest := func(parts ...string) string { return filepath.Join(fixture.Cache("oldest"), filepath.Join(parts...)) }
	java := append(fixture.JavaWith(fixture.Cache("java")+":"+oldest("java", "libs", "*")), "Client")
	return []fixture.Client{
		{Name: "java", Argv: java, Idempotent: true, Acks: true},
		{Name: "librdkafka", Argv: []string{oldest("go", "librdkafka")}, Idempotent: true, Acks: true},
		{Name: "kafka-python", Argv: []string{oldest("python", "bin", "python"), "../python/kpython.py"}, Acks: true},
		{Name: "kafkajs", Argv: []string{"node", oldest("node", "client.js")}, Idempotent: true},
		{Name: "sarama", Argv: []string{oldest("go", "sarama")}, Idempotent: true, Acks: true},
	}
}

func TestOldestClients(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	fixture.UseBrokers(t)
	runChecks(t, oldestClients(), groups, identical, positions, codecs, large)
}
