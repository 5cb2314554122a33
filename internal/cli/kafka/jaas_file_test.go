// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"os"
	"testing"

	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

func TestLoginFromJAASFile(t *testing.T) {
	t.Chdir(t.TempDir())
	assert.NoError(t, os.WriteFile("logins", []byte("KafkaClient { a.PlainLoginModule required; };"), 0o600))

	for _, c := range []struct{ protocol, own, file, want string }{
		{"SASL_SSL", "", "logins", "a.PlainLoginModule required;"},
		{"SASL_SSL", "own", "missing", "own"},
		{"SSL", "", "missing", ""},
		{"SASL_SSL", "", "missing", "error: the JAAS file of KAFKA_OPTS"},
	} {
		p := client.Properties{"security.protocol": c.protocol, "sasl.mechanism": "PLAIN", "sasl.jaas.config": c.own}
		err := loginFromJAASFile(p, "-Djava.security.auth.login.config="+c.file)
		assert.Result(t, c.protocol+" with "+c.file, p["sasl.jaas.config"], err, c.want)
	}
}
