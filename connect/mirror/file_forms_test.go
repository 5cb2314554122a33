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
		"groups.blacklist=a":                     "a",
		"groups.blacklist=a groups.exclude=b":    "b",
		"groups.blacklist= gregor.behaviour=0.4": "",
		"groups.blacklist= gregor.behaviour=0.3": "console-consumer-.*,connect-.*,__.*",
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
	parse(t, secured, "A.sasl.jaas.config=own")

	assert.NoError(t, os.WriteFile(path, []byte("KafkaServer { m; };"), 0o600))
	if _, err := ParseFile(properties(secured), nil); !strings.Contains(fmt.Sprint(err), "no entry KafkaClient") {
		t.Errorf("the error is %v, want one that names the missing entry", err)
	}
}
