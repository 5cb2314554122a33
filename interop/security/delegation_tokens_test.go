//go:build interop

// SPDX-License-Identifier: Apache-2.0

package security

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gregor/interop/fixture"
)

// Kafka's kafka-delegation-tokens and ours print the same, and Java's client and ours log in with the tokens
// as their owner.
func TestDelegationTokens(t *testing.T) {
	t.Parallel()
	const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	s := startSecured(t, "SASL_PLAINTEXT", nil, "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config="+plain+`username="admin" password="a" user_admin="a";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin", "delegation.token.secret.key=interop")
	files := fixture.NewFolder(t)
	login := func(mechanism, jaas string) string {
		return files.Properties(mechanism, nil, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism="+mechanism, "sasl.jaas.config="+jaas)
	}
	admin := login("PLAIN", plain+`username="admin" password="a";`)
	var java fixture.JavaTools
	defer java.Stop()
	classes := map[string]string{"delegation-tokens": "DelegationTokenCommand", "topics": "TopicCommand", "acls": "AclCommand"}
	run := func(ours bool, config, line string) fixture.Result {
		words := append(strings.Fields(line), "--bootstrap-server", s.Addr, "--command-config", config)
		if ours {
			return fixture.Tool(t, "", fixture.Cache("gregor"), append([]string{"kafka-" + words[0]}, words[1:]...)...)
		}
		return java.Run(t, "", "org.apache.kafka.tools."+classes[words[0]], words[1:]...)
	}
	run(true, admin, "topics --create --topic visible").Good(t)
	run(true, admin, "topics --create --topic hidden").Good(t)
	// The owner has its rights through a role, which Kafka's tool can manage.
	run(false, admin, "acls --add --allow-principal Role:reader --operation Read --topic visible").Good(t)
	run(false, admin, "acls --add --allow-principal User:ann --operation All --user-principal Role:reader").Good(t)

	printed := map[bool]string{}
	for _, ours := range []bool{false, true} {
		var out strings.Builder
		tokens := func(config, args string, status int, cause string) {
			e := run(ours, config, "delegation-tokens "+args)
			if e.Status != status || !strings.Contains(e.Errs, cause) {
				t.Fatalf("%s (ours: %v): %+v", args, ours, e)
			}
			out.WriteString(e.Out)
		}
		tokens(admin, "--create --max-life-time-period -1 --owner-principal User:ann --renewer-principal User:admin --renewer-principal User:bob", 0, "")
		found := regexp.MustCompile(`(?m)^(\S{22}) (\S{88}) `).FindStringSubmatch(out.String())
		if found == nil {
			t.Fatalf("no token in %s", &out)
		}
		id, hmac, bearer := found[1], found[2], ""
		for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
			bearer = login(mechanism, fmt.Sprintf(`org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth="true";`, id, hmac))
			if got := run(ours, bearer, "topics --list").Good(t).Out; got != "visible\n" {
				t.Errorf("%s (ours: %v): topics %q", mechanism, ours, got)
			}
		}
		tokens(bearer, "--create --max-life-time-period 1000", 1, "UnsupportedByAuthenticationException")
		tokens(admin, "--describe --owner-principal User:bob", 0, "")
		tokens(admin, "--renew --renew-time-period 3600000 --hmac "+hmac, 0, "")
		tokens(admin, "--expire --expiry-time-period -1 --hmac "+hmac, 0, "")
		tokens(admin, "--renew --renew-time-period -1 --hmac "+hmac, 1, "DelegationTokenNotFoundException")
		tokens(admin, "--describe", 0, "")
		tokens(admin, "--renew --renew-time-period -1 --hmac ?", 1, "base64")
		tokens(admin, "--describe --owner-principal bob", 1, "principalType:principalName")
		tokens(admin, "--create", 1, "Missing required argument")
		if e := run(ours, bearer, "topics --list"); e.Status == 0 {
			t.Errorf("a removed token logs in (ours: %v)", ours)
		}
		text := strings.NewReplacer(id, "ID", hmac, "HMAC").Replace(out.String())
		printed[ours] = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d`).ReplaceAllString(text, "DATE")
	}
	if printed[false] != printed[true] {
		t.Errorf("Kafka's tool:\n%s\nours:\n%s", printed[false], printed[true])
	}
}
