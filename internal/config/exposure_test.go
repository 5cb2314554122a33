// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// Goal: whatever is wrong with a secret, errors, warnings and descriptions do not repeat it.
func TestMistakesShowNoSecret(t *testing.T) {
	const canary = "c4n4ry"
	names := []string{"listener.name.sasl_plaintext.plain.sasl.jaas.config", "rsm.config.secret.key", "zookeeper.ssl.keystore.password", "ssl.key.pasword"}
	for _, p := range brokerTable {
		if p.Sensitive() {
			names = append(names, p.Name)
		}
	}
	for _, name := range names {
		for _, form := range []string{"=%s", `="%s"`, `=%s\user`, ":%s", "=-----BEGIN\n%s==\n", "=%s required;", "=x.Module %s;"} {
			line := name + fmt.Sprintf(form, canary)
			for file, overrides := range map[string][]string{line: nil, "": {line}} {
				s, err := load(t, file, Options{SingleNode: true, Overrides: overrides})
				shown := fmt.Sprint(err)
				if err == nil {
					shown = fmt.Sprint(s.Warnings(), s.describe(name), s.Explain())
				}
				if at := strings.Index(shown, canary); at >= 0 {
					t.Errorf("%q shows it after %q", line, shown[max(at-100, 0):at])
				}
			}
		}
	}
}

// Goal: the cluster stores only a reference, which is read again whenever it is set.
func TestDynamicSecretFromProvider(t *testing.T) {
	const name = "listener.name.ssl.ssl.key.password"
	live := NewLive(mustLoad(t, "config.providers=env\nconfig.providers.env.class=EnvVarConfigProvider\n", Options{SingleNode: true}))
	own := map[string]string{name: "${env:SECRET_OF_TEST}"}
	for _, secret := range []string{"first", "second"} {
		t.Setenv("SECRET_OF_TEST", secret)
		problems := live.Apply(nil, own)
		if e, _, _ := live.Settings().raw(name); len(problems) > 0 || e.value != secret ||
			!maps.Equal(live.Settings().allStored(FromThisBroker), own) {
			t.Errorf("%+v, %v", e, problems)
		}
	}
	if err := live.Settings().ValidateBroker(map[string]string{name: "${env:ABSENT_IN_TEST}"}, true); err == nil {
		t.Error("a reference to nothing is accepted")
	}
}

func TestWarningsAboutSecrets(t *testing.T) {
	s := mustLoad(t, "ssl.key.password=${file:/f:k}\n", Options{SingleNode: true})
	if w := fmt.Sprint(s.Warnings()); !strings.Contains(w, "config.providers") {
		t.Errorf("a reference without a provider: %s", w)
	}
	got := LiteralSecrets([]string{"node.id=1", "ssl.key.password=${env:K}", "ssl.truststore.certificates=x", "listener.name.a.plain.sasl.jaas.config=x"})
	if !slices.Equal(got, []string{"listener.name.a.plain.sasl.jaas.config"}) {
		t.Error(got)
	}
}

func TestFormatPropertiesIsRead(t *testing.T) {
	want := map[string]string{"a": "", "#b =:": "  \\u\r\n\t=ä🔑\\", "!": "=x "}
	if got, err := ParseProperties(FormatProperties(want)); err != nil || !maps.Equal(Last(got), want) {
		t.Errorf("%+v, %v", got, err)
	}
}
