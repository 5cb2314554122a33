// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// The forms of public files run with brokers, in connect/internal/crashtest.

func TestBlacklists(t *testing.T) {
	for config, want := range map[string]string{
		"groups.blacklist=a":                  "a",
		"groups.blacklist=a groups.exclude=b": "b",
		"groups.blacklist=":                   "",
	} {
		c, err := Plugins()[1].Configure(properties(validFlow, config))
		if got := c.String("groups.exclude"); got != want || err != nil {
			t.Errorf("%s: groups.exclude is %q, %v, want %q", config, got, err, want)
		}
	}
}

func TestClientEntry(t *testing.T) {
	for text, want := range map[string]string{
		`KafkaServer { s; }; KafkaClient { m p="}\"//"; };`:                     `m p="}\"//";`,
		"// KafkaClient { old; };\r\nKafkaClient /* it's { */\r\n{\r\nm;\r\n};": "m;",
		`Client { p="KafkaClient {"; };`:                                        "",
		"KafkaClient { m;":                                                      "",
	} {
		if got := clientEntry(text); got != want {
			t.Errorf("%q has the entry %q, want %q", text, got, want)
		}
	}
}

func TestAJAASFileIsReadOnlyIfNeeded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "jaas.conf")
	t.Setenv("KAFKA_OPTS", "-Xmx1g -Djava.security.auth.login.config="+path)
	const secured = threeClusters + " A->B.enabled=true A.security.protocol=SASL_SSL"
	if got := parse(t, secured, "A.sasl.jaas.config=own").Warnings; len(got) > 0 {
		t.Errorf("with a login of its own the warnings are %q, want none", got)
	}

	assert.NoError(t, os.WriteFile(path, []byte("KafkaServer { m; };"), 0o600))
	if got := parse(t, secured).Warnings; !strings.Contains(fmt.Sprint(got), "no entry KafkaClient") {
		t.Errorf("the warnings are %q, want one that names the missing entry", got)
	}
}

func TestEquivalentValues(t *testing.T) {
	const suite = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
	for _, c := range []struct{ name, value, want string }{
		{"A.ssl.enabled.protocols", "TLSv1.2, TLSv1.1, TLSv1", "TLSv1.2"},
		{"A.ssl.enabled.protocols", "TLSv1", "TLSv1"},
		{"ssl.cipher.suites", "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256," + suite, suite},
		{"A.ssl.enabled.protocols", "SSLv3,TLSv1.1", "TLSv1.1"},
		{"ssl.cipher.suites", "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256", ""},
		{"replication.policy.class", "io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy", javaPackage + identityPolicy},
		{"replication.policy.class", "com.example.Renaming", "com.example.Renaming"},
		{"ssl.protocol", "SSL", "TLS"},
		{"A.ssl.key.password", "1#2", "1#2"},
		{"A->B.enabled", "yes", "yes"},
		{"A.bootstrap.servers", "SASL_SSL://[::1]:1,b:2", "[::1]:1,b:2"},
	} {
		if got, _ := equivalent(map[string]string{c.name: c.value}, c.name); got != c.want {
			t.Errorf("%s=%s is read as %q, want %q", c.name, c.value, got, c.want)
		}
	}
}
