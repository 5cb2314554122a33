// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestErrorsForClientsQuoteNoProvider(t *testing.T) {
	t.Parallel()
	s := assert.Must(Load(Options{Hostname: "box", Overrides: []string{
		"listeners=PLAINTEXT://:1,A://:2", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,A:SASL_PLAINTEXT",
		"inter.broker.listener.name=PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-256",
	}}))
	s.providers = map[string]provider{"vault": func(_, key string) (string, error) {
		if key == "absent" {
			return "", fmt.Errorf("there is no key %s", key)
		}
		return "CANARY", nil
	}}
	// This stands for the checks of a node, which open the files that the settings name.
	s.check = func(next *Broker) error {
		if keytab := next.Security.SASL["A"].Kerberos.Keytab; keytab != "" {
			return fmt.Errorf("cannot open %.4s", strings.ToLower(keytab))
		}
		return nil
	}
	withKeytab := func(keytab string) map[string]string {
		return map[string]string{
			"listener.name.a.sasl.enabled.mechanisms": "GSSAPI",
			"listener.name.a.gssapi.sasl.jaas.config": `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true ` +
				`storeKey=true principal="k/h@R" keyTab="` + keytab + `";`,
		}
	}
	const password = "listener.name.a.ssl.key.password"

	for name, c := range map[string]struct {
		values map[string]string
		want   string
	}{
		"a part of a value":  {withKeytab("${vault:key}"), "error: the reason is withheld"},
		"no reference":       {withKeytab("FILE"), "error: cannot open file"},
		"a missing key":      {withKeytab("${vault:absent}"), "error: there is no key absent"},
		"an unrelated error": {map[string]string{password: "${vault:key}", "log.cleaner.threads": "x"}, "error: log.cleaner.threads"},
		"valid":              {map[string]string{password: "${vault:key}"}, ""},
	} {
		assert.Result(t, name, "", s.ValidateBrokerForClient(c.values, true), c.want)
	}
}
