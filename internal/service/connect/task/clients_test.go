// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/config/jaas"
)

// Only the fake resolver knows the link-local address, and the fake dialer opens nothing.
func TestOverridesObeyAccessRules(t *testing.T) {
	const secret = "sasl.oauthbearer.client.credentials.client.secret"
	forbidden := t.TempDir()
	rt, err := NewRuntime(Options{Forbidden: []string{forbidden}, Log: slog.New(slog.DiscardHandler), Worker: connect.Config{
		"bootstrap.servers": "broker.invalid:9092", "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", secret: "worker's",
		"sasl.login.retry.backoff.ms": "1", "sasl.login.retry.backoff.max.ms": "1",
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer rt.Close()
	rt.access.Lookup = func(context.Context, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("fe80::1234")}, nil
	}
	rt.access.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("dialled") }
	c := &configured{rt: rt, config: connect.Config{
		"admin.override." + tokenEndpoint: "https://tokens.invalid",
		"admin.override.sasl.jaas.config": jaas.OAuthModule + " required clientId=a clientSecret=b;",
	}}
	cc := c.clientConfig(roleAdmin, "test")
	if cc.properties[secret] != "" {
		t.Error("the connector's endpoint would get the worker's secret")
	}
	cl, err := cc.open(t.Context(), kgo.Dialer(rt.access.Dial))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := cl.OptValue(kgo.SASL).([]sasl.Mechanism)[0].Authenticate(t.Context(), ""); !strings.Contains(fmt.Sprint(err),
		"is link-local") {
		t.Errorf("token endpoint: %v", err)
	}
	if err := rt.allowOverride("sasl.jaas.config",
		fmt.Sprintf("%s required keyTab=%q", jaas.Krb5Module, filepath.Join(forbidden, "k"))); !errors.Is(err, connect.ErrNotAllowed) {
		t.Errorf("keytab: %v", err)
	}
}

func TestOtherBrokersGetNoCredentialsAndAreChecked(t *testing.T) {
	rt := &Runtime{
		options: Options{Log: slog.New(slog.DiscardHandler)},
		worker:  connect.Config{"sasl.jaas.config": "x", "producer.ssl.key.password": "y"},
	}
	rt.access.Lookup = func(context.Context, string) ([]netip.Addr, error) { return nil, connect.ErrNotAllowed }
	for _, protocol := range []string{"PLAINTEXT", "SSL"} {
		c := &configured{
			rt: rt,
			config: connect.Config{
				"producer.override.bootstrap.servers": "other.invalid:1", "producer.override.security.protocol": protocol,
			},
		}
		cc := c.clientConfig(roleProducer, "")
		if cc.properties["sasl.jaas.config"]+cc.properties["ssl.key.password"] != "" {
			t.Errorf("inherited: %v", cc.properties)
		}
		cl, err := cc.open(t.Context())
		if err == nil {
			_, err = cl.OptValue(kgo.Dialer).(client.DialFunc)(t.Context(), "tcp", "other.invalid:1")
		}
		if !errors.Is(err, connect.ErrNotAllowed) {
			t.Errorf("%s: %v", protocol, err)
		}
	}
}
