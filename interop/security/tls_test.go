//go:build interop

// SPDX-License-Identifier: Apache-2.0

package security

import (
	"os"
	"strings"
	"testing"

	"gregor/interop/fixture"
)

// storePassword is that of all stores.
const storePassword = "interop-password"

// stores are key stores and trust stores made by Java's keytool, in a folder of the test.
type stores struct{ *fixture.Folder }

func newStores(t *testing.T) *stores {
	s := &stores{fixture.NewFolder(t)}
	s.keytool("", "-genkeypair", "-alias", "ca", "-dname", "CN=Interop CA", "-ext", "bc:c", "-keyalg", "EC", "-keystore", s.File("ca.p12"))
	s.Write("ca.pem", s.keytool("", "-exportcert", "-rfc", "-alias", "ca", "-keystore", s.File("ca.p12")))
	for _, form := range []string{"JKS", "PKCS12"} {
		s.keytool("", "-importcert", "-alias", "ca", "-file", s.File("ca.pem"), "-keystore", s.File("trust."+form), "-storetype", form)
	}
	return s
}

func (s *stores) keytool(stdin string, args ...string) string {
	s.T.Helper()
	return fixture.Tool(s.T, stdin, "keytool", append(args, "-storepass", storePassword, "-noprompt")...).Good(s.T).Out
}

// issue makes a key store with a certificate for localhost and the subject CN=<name>, and returns the
// ssl.* properties that name it and a trust store.
func (s *stores) issue(name, form string) map[string]string {
	s.T.Helper()
	store := s.File(name + "." + form)
	s.keytool("", "-genkeypair", "-alias", name, "-dname", "CN="+name+", O=Interop",
		"-keyalg", "RSA", "-keystore", store, "-storetype", form)
	request := s.keytool("", "-certreq", "-alias", name, "-keystore", store)
	s.Write(name+".crt", s.keytool(request, "-gencert", "-rfc", "-alias", "ca",
		"-keystore", s.File("ca.p12"), "-ext", "san=dns:localhost,ip:127.0.0.1"))
	s.keytool("", "-importcert", "-alias", "ca", "-file", s.File("ca.pem"), "-keystore", store)
	s.keytool("", "-importcert", "-alias", name, "-file", s.File(name+".crt"), "-keystore", store)
	return map[string]string{
		"ssl.keystore.location": store, "ssl.keystore.type": form,
		"ssl.keystore.password": storePassword, "ssl.key.password": storePassword,
		"ssl.truststore.location": s.File("trust." + form), "ssl.truststore.type": form, "ssl.truststore.password": storePassword,
	}
}

// startSecured runs gregor with one listener, whose protocol is SSL, SASL_SSL or SASL_PLAINTEXT.
func startSecured(t *testing.T, protocol string, tls map[string]string, more ...string) *fixture.Server {
	t.Helper()
	s := fixture.NewServer(t)
	settings := append([]string{"listeners=" + protocol + "://" + s.Addr}, more...)
	for k, v := range tls {
		settings = append(settings, k+"="+v)
	}
	s.Start(settings...)
	return s
}

// Kafka's tools and ours write and read over TLS with client certificates, with stores that keytool
// made in both forms. Without a certificate they are refused, and the log tells why.
func TestTLS(t *testing.T) {
	t.Parallel()
	stores := newStores(t)
	s := startSecured(t, "SSL", stores.issue("broker", "PKCS12"), "ssl.client.auth=required")
	for _, form := range []string{"JKS", "PKCS12"} {
		config := stores.Properties("client-"+form, stores.issue("client-"+form, form), "security.protocol=SSL")
		for maker, run := range fixture.ToolMakers {
			t.Run(maker+" with "+form, func(t *testing.T) {
				topic := "tls-" + maker + "-" + form
				run(t, "one\ntwo\n", "kafka-console-producer", "org.apache.kafka.tools.ConsoleProducer",
					"--bootstrap-server", s.Addr, "--topic", topic, "--command-config", config).Good(t)
				e := run(t, "", "kafka-console-consumer", "org.apache.kafka.tools.consumer.ConsoleConsumer",
					"--bootstrap-server", s.Addr, "--topic", topic, "--from-beginning",
					"--max-messages", "2", "--command-config", config).Good(t)
				if e.Out != "one\ntwo\n" {
					t.Errorf("read %q", e.Out)
				}
			})
		}
	}
	bare := stores.Properties("bare", map[string]string{
		"ssl.truststore.location": stores.File("trust.PKCS12"), "ssl.truststore.password": storePassword,
	}, "security.protocol=SSL")
	if e := fixture.JavaTool(t, "", "org.apache.kafka.tools.TopicCommand",
		"--bootstrap-server", s.Addr, "--list", "--command-config", bare); e.Status == 0 {
		t.Errorf("a client without a certificate was served: %s", e.Out)
	}
	log, err := os.ReadFile(s.Log())
	if err != nil || !strings.Contains(string(log), "the client has no certificate, which ssl.client.auth=required demands") {
		t.Errorf("the log does not tell the cause (%v)", err)
	}
}
