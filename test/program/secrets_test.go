// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/broker"
	"gregor/internal/cli"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/security/sasl/oauth/oauthtest"
)

const canary = "c4n4ry-s3cr3t"

// carelessPolicy panics with the passwords that it gets.
type carelessPolicy struct{}

func (carelessPolicy) ValidateConfigs(c broker.ConfigChange) error {
	if _, ok := c.Set["panic"]; ok {
		panic(fmt.Sprint(c))
	}
	return nil
}

// canarySettings writes a server.properties whose secrets come from the file itself and from each
// provider, and returns its path and a line of the private key.
func canarySettings(t *testing.T, dir string) (file, keyLine string) {
	t.Setenv("CANARY_OF_TEST", canary+"-env")
	cert, key := certstest.New(t, "authority").Issue(t, "localhost")
	values := config.SingleNode()
	for name, value := range map[string]string{
		"log.dirs":                                  filepath.Join(dir, "data"),
		"listeners":                                 "SASL_PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0",
		"inter.broker.listener.name":                "SSL",
		"gregor.log.level":                          "debug",
		"gregor.http.listener":                      "127.0.0.1:0",
		"gregor.http.pprof.enable":                  "true",
		"gregor.audit.file":                         filepath.Join(dir, "audit.log"),
		"gregor.audit.topic":                        "audit",
		"config.providers":                          "env,file,dir",
		"config.providers.env.class":                "EnvVarConfigProvider",
		"config.providers.file.class":               "FileConfigProvider",
		"config.providers.dir.class":                "DirectoryConfigProvider",
		"ssl.keystore.type":                         "PEM",
		"ssl.keystore.key":                          key,
		"ssl.keystore.certificate.chain":            cert,
		"ssl.key.password":                          canary,
		"plugin.password":                           canary,
		"delegation.token.secret.key":               canary,
		"sasl.enabled.mechanisms":                   "PLAIN,SCRAM-SHA-512",
		"connection.failed.authentication.delay.ms": "0",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas.PlainModule + ` required user_inline="` + canary + `-inline" user_env="${env:CANARY_OF_TEST}"` +
			` user_file="${file:secrets.properties:password}" user_dir="${dir:.:password}";`,
	} {
		values[name] = value
	}
	for name, text := range map[string]string{
		"server.properties":  string(config.FormatProperties(values)) + "forgotten.backslashes=" + key,
		"secrets.properties": "password=" + canary + "-file\r\n", "password": "\ufeff" + canary + "-dir",
		"client.properties": "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nconfig.providers=env\nconfig.providers.env.class=EnvVarConfigProvider\n" +
			"sasl.jaas.config=" + jaas.PlainModule + ` required username="env" password="${env:CANARY_OF_TEST}";`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "server.properties"), strings.Split(key, "\n")[2]
}

// Goal: no secret shows anywhere that a broker or its tools write to.
// Method: one text is in all secrets, right and wrong ones. Each output must have a sign that it covers
// their use, and the text in none of its usual encodings.
func TestSecretsStayHidden(t *testing.T) {
	dir, ctx := t.TempDir(), within(t, 2*time.Minute)
	t.Chdir(dir)
	file, keyLine := canarySettings(t, dir)
	issuer := oauthtest.New(t)
	valid, expired := issuer.Token(nil), issuer.Token(map[string]any{"exp": 1})
	secrets := []string{canary, keyLine, valid[len(valid)-40:], expired[len(expired)-40:]}
	check := func(what string, text []byte, err error, signs ...string) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		for _, sign := range signs {
			if !bytes.Contains(text, []byte(sign)) {
				t.Errorf("%s lacks %q:\n%.3000s", what, sign, text)
			}
		}
		for _, s := range secrets {
			forms := []string{s, hex.EncodeToString([]byte(s)), strings.Trim(fmt.Sprintf("%d", []byte(s)), "[]")}
			for shift := range 3 {
				forms = append(forms, base64.StdEncoding.EncodeToString([]byte(s[shift:shift+9])))
			}
			for _, form := range forms {
				if at := bytes.Index(text, []byte(form)); at >= 0 {
					t.Errorf("%s has a secret: %q", what, text[max(at-200, 0):at+len(form)])
				}
			}
		}
	}
	log, err := os.Create("broker.log")
	check("create the log", nil, err)
	defer log.Close()
	b, err := broker.New(broker.Config{
		File:      file,
		Overrides: append(issuer.Settings(), "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512,OAUTHBEARER"),
		Log:       slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug - 4}),
		Rules:     broker.Rules{AlterConfigPolicy: carelessPolicy{}},
	})
	check("configuration", nil, err)
	check("start", nil, b.Start(ctx))
	defer func() {
		check("stop", nil, b.Stop())
		text, err := os.ReadFile("broker.log")
		check("the log", text, err, "a login failed", "logged in", "a custom rule panicked", "plugin.password")
		text, err = os.ReadFile("audit.log")
		check("the audit file", text, err, "Login", "sasl.jaas.config", "SCRAM-SHA-512", "RenewDelegationToken", "OAUTHBEARER")
	}()
	as := func(user, password string) sasl.Mechanism {
		return plain.Auth{User: user, Pass: password}.AsMechanism()
	}
	c := client(t, b.Addr(), kgo.SASL(as("inline", canary+"-inline")), kgo.MetadataMinAge(50*time.Millisecond))
	defer c.Close()
	admin := kadm.NewClient(c)
	_, err = admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: "ann", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: canary},
	})
	check("set a password", nil, err)
	token, err := admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	check("create a token", nil, err)
	secrets = append(secrets, string(token.HMAC))
	byToken := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	check("login by token", nil, client(t, b.Addr(), kgo.SASL(byToken.AsSha512Mechanism())).Ping(ctx))
	_, err = admin.RenewDelegationToken(ctx, token.HMAC, time.Hour)
	check("renew the token", nil, err)
	for _, user := range []string{"env", "file", "dir"} {
		check("login by provider "+user, nil, client(t, b.Addr(), kgo.SASL(as(user, canary+"-"+user))).Ping(ctx))
	}
	for bearer, accepted := range map[string]bool{valid: true, expired: false, canary: false} {
		if err := client(t, b.Addr(), kgo.SASL(oauth.Auth{Token: bearer}.AsMechanism())).Ping(ctx); (err == nil) != accepted {
			t.Errorf("login with %s: %v", bearer, err)
		}
	}
	for _, wrong := range []sasl.Mechanism{
		as("env", canary),
		as("nobody", canary),
		as("env", canary+"\x00"+canary),
		scram.Auth{User: "ann", Pass: canary + "?"}.AsSha512Mechanism(),
	} {
		err := client(t, b.Addr(), kgo.SASL(wrong)).Ping(ctx)
		check("a refused login", fmt.Append(nil, err), nil, kerr.SaslAuthenticationFailed.Message)
	}

	const logins = "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config"
	for _, change := range []struct {
		name, value string
		want        error
	}{
		{"listener.name.ssl.ssl.key.password", canary, nil},
		{"listener.name.ssl.ssl.keystore.key", canary, kerr.InvalidRequest},
		{logins, canary + ` required password=` + canary + ` "` + canary, kerr.InvalidRequest},
		{logins, "${env:CANARY_OF_TEST} required;", kerr.InvalidRequest},
		{"log.retention.ms", "${env:CANARY_OF_TEST}", kerr.InvalidRequest},
		{"panic", canary, kerr.PolicyViolation},
		{"last.password", canary, nil},
	} {
		r, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: change.name, Value: &change.value}}, 1)
		check("change "+change.name, fmt.Append(nil, r), err)
		if !errors.Is(r[0].Err, change.want) {
			t.Errorf("change %s: %v", change.name, r)
		}
	}
	described, err := c.Request(ctx, &kmsg.DescribeConfigsRequest{
		IncludeSynonyms: true,
		Resources:       []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"}},
	})
	check("DescribeConfigs", nil, err)
	text, err := json.Marshal(described)
	check("DescribeConfigs", text, err, "plugin.password", "last.password", "plain.sasl.jaas.config")

	// The stacks of all goroutines are what a crash prints.
	for path, sign := range map[string]string{
		"/metrics": "failed_authentication_total", "/debug/pprof/goroutine?debug=2": "gregor/internal/protocol/wire",
		"/debug/pprof/cmdline": os.Args[0],
	} {
		resp, err := http.Get("http://" + b.HTTPAddr() + path)
		check(path, nil, err)
		text, err := io.ReadAll(resp.Body)
		check(path, text, errors.Join(err, resp.Body.Close()), sign)
	}
	c.AddConsumeTopics("audit")
	for text = nil; !bytes.Contains(text, []byte("last.password")) && ctx.Err() == nil; {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { text = append(text, r.Value...) })
	}
	check("the audit topic", text, ctx.Err())
	for line, sign := range map[string]string{
		"config explain --config server.properties":                                                                   "[hidden]",
		"config explain --json --config server.properties":                                                            "[hidden]",
		"kafka-configs --describe --all --broker 1 --command-config client.properties --bootstrap-server " + b.Addr(): "last.password",
	} {
		var out bytes.Buffer
		cli.Main(ctx, strings.Fields("gregor "+line), &cli.Env{Out: &out, Err: &out})
		check(line, out.Bytes(), nil, sign)
	}
}
