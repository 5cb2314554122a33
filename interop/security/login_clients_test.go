//go:build interop

// SPDX-License-Identifier: Apache-2.0

package security

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"gregor/interop/fixture"
)

// loginCell is one way for alice to connect.
type loginCell struct {
	*providers
	addr, protocol, mechanism string
}

func (c loginCell) String() string { return strings.TrimSuffix(c.protocol+"-"+c.mechanism, "-") }

// javaProperties are those of Java's client and of the tools.
func (c loginCell) javaProperties() []string {
	p := []string{
		"security.protocol=" + c.protocol, "ssl.truststore.type=PEM", "ssl.truststore.location=" + c.File("ca.pem"), "fetch.max.wait.ms=10",
	}
	login := ` required username="alice" password="` + loginSecret + `";`
	switch c.mechanism {
	case "":
		return append(p, "ssl.keystore.type=PEM", "ssl.keystore.location="+c.File("alice.pem"))
	case "GSSAPI":
		login = c.keytabLogin("alice", "alice")
		p = append(p, "sasl.kerberos.service.name=kafka")
	case "OAUTHBEARER":
		login = oauthModule + " required;"
		p = append(p, "sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler")
		p = append(p, c.oauthClient("alice")...)
	case "PLAIN":
		login = plainModule + login
	default:
		login = scramModule + login
	}
	return append(p, "sasl.mechanism="+c.mechanism, "sasl.jaas.config="+login)
}

// toolArgs writes the properties to a file; more override them.
func (c loginCell) toolArgs(t *testing.T, more ...string) []string {
	file := fixture.NewFolder(t).Properties("client", nil, append(c.javaProperties(), more...)...)
	return []string{"--bootstrap-server", c.addr, "--command-config", file}
}

// programArgs are those of this suite's client programs.
func (c loginCell) programArgs() []string {
	args := []string{"bootstrap=" + c.addr, "protocol=" + c.protocol}
	if strings.HasSuffix(c.protocol, "SSL") {
		args = append(args, "ca="+c.File("ca.pem"))
	}
	if c.protocol == "SSL" {
		args = append(args, "cert="+c.File("alice.pem"))
	}
	if c.mechanism != "" {
		args = append(args, "mechanism="+c.mechanism, "user=alice", "password="+loginSecret, "keytab="+c.File("alice.keytab"))
	}
	if c.mechanism == "OAUTHBEARER" {
		args = append(args, "endpoint="+c.issuer+"/token", "token="+c.token)
	}
	return args
}

// loginClient is a row of the table.
type loginClient struct {
	name string
	// lacks is a mechanism that the client does not have.
	lacks string
	// roundTrip writes records to an empty topic, and reads them.
	roundTrip func(t *testing.T, jvm *fixture.JavaTools, c loginCell, topic string)
}

var loginClients = []loginClient{
	{"kafkajs", "GSSAPI", programRoundTrip("kafkajs")},
	{"java", "", javaRoundTrip},
	{"kafka-tools", "", func(t *testing.T, jvm *fixture.JavaTools, c loginCell, topic string) {
		consoleRoundTrip(t, c, topic, func(t *testing.T, stdin, _, class string, args ...string) fixture.Result {
			return jvm.Run(t, stdin, class, args...)
		})
	}},
	{"confluent", "GSSAPI", programRoundTrip("confluent")}, // its librdkafka is built without Cyrus SASL
	{"kcat", "OAUTHBEARER", kcatRoundTrip},                 // its librdkafka is built without OIDC
	{"franz-go", "", programRoundTrip("franz-go")},
	{"gregor-tools", "", func(t *testing.T, _ *fixture.JavaTools, c loginCell, topic string) {
		consoleRoundTrip(t, c, topic, fixture.ToolMakers["gregor"])
	}},
}

func programRoundTrip(name string) func(*testing.T, *fixture.JavaTools, loginCell, string) {
	return func(t *testing.T, _ *fixture.JavaTools, c loginCell, topic string) {
		program := fixture.Clients()[slices.IndexFunc(fixture.Clients(), func(c fixture.Client) bool { return c.Name == name })]
		args := append(c.programArgs(), "topic="+topic, "n=20", "keyed=1", "wait=50")
		program.Run(t, "produce", args...)
		fixture.WantRecords(t, program.Run(t, "consume", args...), 0, 20, 100, true, false)
	}
}

func javaRoundTrip(t *testing.T, jvm *fixture.JavaTools, c loginCell, topic string) {
	run := func(verb string) string {
		return jvm.Run(t, "", "Client",
			append([]string{verb, "bootstrap=" + c.addr, "topic=" + topic, "n=20", "keyed=1"}, c.javaProperties()...)...).Good(t).Out
	}
	run("produce")
	var records []fixture.Line
	for text := range strings.Lines(run("consume")) {
		if l := (fixture.Line{}); json.Unmarshal([]byte(text), &l) == nil && l.Len > 0 {
			records = append(records, l)
		}
	}
	fixture.WantRecords(t, records, 0, 20, 100, true, false)
}

func consoleRoundTrip(t *testing.T, c loginCell, topic string, run fixture.KafkaTool) {
	args := append(c.toolArgs(t), "--topic", topic)
	run(t, "hello\n", "kafka-console-producer", "org.apache.kafka.tools.ConsoleProducer", args...).Good(t)
	e := run(t, "", "kafka-console-consumer", "org.apache.kafka.tools.consumer.ConsoleConsumer", append(args, "--from-beginning", "--max-messages", "1")...).Good(t)
	if e.Out != "hello\n" {
		t.Errorf("read %q\n%s", e.Out, e.Errs)
	}
}

func kcatRoundTrip(t *testing.T, _ *fixture.JavaTools, c loginCell, topic string) {
	settings := []string{
		"security.protocol=" + c.protocol, "ssl.ca.location=" + c.File("ca.pem"), "broker.address.family=v4", "fetch.wait.max.ms=10",
	}
	if c.mechanism == "" {
		settings = append(settings, "ssl.certificate.location="+c.File("alice.pem"), "ssl.key.location="+c.File("alice.pem"))
	} else {
		settings = append(settings, "sasl.mechanism="+c.mechanism, "sasl.username=alice", "sasl.password="+loginSecret,
			"sasl.kerberos.kinit.cmd=true") // the ticket cache is filled already
	}
	args := []string{"-b", c.addr, "-t", topic, "-m", "60"}
	for _, s := range settings {
		args = append(args, "-X", s)
	}
	fixture.Tool(t, "hello\n", "kcat", append(args, "-P")...).Good(t)
	if e := fixture.Tool(t, "", "kcat", append(args, "-C", "-c", "1", "-o", "beginning")...).Good(t); e.Out != "hello\n" {
		t.Errorf("read %q\n%s", e.Out, e.Errs)
	}
}
