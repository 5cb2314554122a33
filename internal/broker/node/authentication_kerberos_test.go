// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/config/jaas"
	"gregor/internal/testing/await"
)

// GSSAPI can be enabled and changed while a broker runs, but only with a keytab and rules that work.
func TestKerberosSettingsChange(t *testing.T) {
	t.Parallel()
	keys, file := keytab.New(), filepath.Join(t.TempDir(), "keytab")
	if err := keys.AddEntry("kafka/host", "HOME", "tweety", time.Now(), 1, etypeID.AES128_CTS_HMAC_SHA1_96); err != nil {
		t.Fatal(err)
	}
	content, _ := keys.Marshal()
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	n, addr, log := startLogins(t, "gregor.kerberos.config.file="+os.DevNull)
	admin := kadm.NewClient(client(t, n))
	alter := func(principal, rules string) error {
		const prefix = "listener.name.clients."
		login := fmt.Sprintf("%s required useKeyTab=true keyTab=%q principal=%q;", jaas.Krb5Module, file, principal)
		altered, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{
			{Name: prefix + "sasl.enabled.mechanisms", Value: new("GSSAPI")}, {Name: prefix + "gssapi.sasl.jaas.config", Value: &login},
			{Name: prefix + "sasl.kerberos.principal.to.local.rules", Value: &rules},
		}, 1)
		if err != nil {
			t.Fatal(err)
		}
		return altered[0].Err
	}
	if alter("kafka/other@HOME", "DEFAULT") == nil || alter("kafka/host@HOME", "RULE:x") == nil {
		t.Error("settings that cannot work were stored")
	}
	if err := alter("kafka/host@HOME", "DEFAULT"); err != nil {
		t.Fatal(err)
	}
	var c *rawClient
	await.True(t, "GSSAPI is offered", func() bool { c = dialRaw(t, addr); return c.handshake(1, "GSSAPI") == 0 })
	if code, text, _ := c.authenticate(alice); code != 58 || !c.ended() ||
		!strings.Contains(log.String(), "not the expected Kerberos token") {
		t.Errorf("a message of PLAIN: %d %s", code, text)
	}
	before, _ := n.authenticator.Acceptor("CLIENTS")
	if err := alter("kafka/host@HOME", "RULE:[1:$1]/L"); err != nil {
		t.Fatal(err)
	}
	await.True(t, "the acceptor is replaced", func() bool {
		a, err := n.authenticator.Acceptor("CLIENTS")
		return err == nil && a != before
	})
}
