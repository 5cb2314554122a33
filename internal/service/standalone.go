// SPDX-License-Identifier: Apache-2.0

package service

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/client"
	"gregor/internal/security/acl"
)

// ErrNoCredentials is the error of ClientOptions for a client certificate, which cannot be passed on.
var ErrNoCredentials = errors.New("a standalone service cannot act for a client certificate: authenticate with a password or a token")

// Standalone returns the environment of a service in a process of its own, for any Kafka cluster. properties are
// those of the service's own clients. It does not connect. log may be nil.
func Standalone(name string, settings, properties map[string]string, log *slog.Logger) (*Env, error) {
	p := client.Properties{"client.id": "gregor-" + name}.Merge(properties)
	own, err := p.Options(io.Discard)
	if err != nil {
		return nil, err
	}
	c := &remoteCluster{
		own:          own,
		superUsers:   strings.Split(settings["super.users"], ";"),
		subjectClaim: cmp.Or(settings["sasl.oauthbearer.sub.claim.name"], "sub"),
	}
	if transport, ok := strings.CutPrefix(strings.ToUpper(p["security.protocol"]), "SASL_"); ok {
		c.mechanism = strings.ToUpper(Settings(p).Text("sasl.mechanism"))
		p["security.protocol"] = transport
		if c.withoutLogin, err = p.Options(io.Discard); err != nil {
			return nil, err
		}
	}
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return &Env{Cluster: c, Name: name, Settings: settings, Log: cmp.Or(log, slog.New(slog.DiscardHandler)), Metrics: metrics}, nil
}

// remoteCluster acts for an identity by logging in at the brokers with its credentials. Clients that
// need not log in act as the service.
type remoteCluster struct {
	own          []kgo.Opt
	withoutLogin []kgo.Opt // nil: the brokers have no SASL
	mechanism    string
	subjectClaim string
	superUsers   []string

	logins     cache[Identity]
	operations cache[int32]
	rules      cache[*acl.Rules]
}

func (c *remoteCluster) LoginRequired() bool { return c.withoutLogin != nil }

func actsAsService(p Identity) bool {
	return p.Principal == anonymous || strings.HasPrefix(p.Principal, acl.ServicePrefix)
}

func (c *remoteCluster) ClientOptions(p Identity) ([]kgo.Opt, error) {
	switch {
	case p.credentials != nil:
		return append(slices.Clone(c.withoutLogin), kgo.SASL(c.mechanisms(p.credentials)...)), nil
	case actsAsService(p):
		return slices.Clone(c.own), nil
	}
	return nil, ErrNoCredentials
}

// mechanisms returns those that fit the credentials. A password is sent by PLAIN only if the service does so.
func (c *remoteCluster) mechanisms(with *Credentials) []sasl.Mechanism {
	password := scram.Auth{User: with.User, Pass: with.Password}
	switch {
	case with.Token != "":
		return []sasl.Mechanism{oauth.Auth{Token: with.Token}.AsMechanism()}
	case c.mechanism == "PLAIN":
		return []sasl.Mechanism{plain.Auth{User: with.User, Pass: with.Password}.AsMechanism()}
	case c.mechanism == "SCRAM-SHA-256":
		return []sasl.Mechanism{password.AsSha256Mechanism()}
	}
	return []sasl.Mechanism{password.AsSha512Mechanism(), password.AsSha256Mechanism()}
}

func (c *remoteCluster) Login(ctx context.Context, with Credentials) (Identity, error) {
	p := Identity{Principal: "User:" + with.User, Host: with.Host}
	if with.TLS != nil {
		p.Expires = certificateEnd(with.TLS)
		return p, nil
	}
	if with.Token != "" {
		p.Principal, p.Expires = c.claims(with.Token)
	}
	expired := !p.Expires.IsZero() && time.Now().After(p.Expires)
	incomplete := with.Token == "" && (with.User == "" || with.Password == "")
	if !c.LoginRequired() || expired || incomplete {
		return Identity{}, ErrLogin
	}
	p.credentials = &with
	return c.logins.get(p.Key(), func() (Identity, error) {
		err := c.as(ctx, p, func(ctx context.Context, cl *kgo.Client) error {
			_, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, cl)
			return err
		})
		if refusesLogin(err) {
			err = ErrLogin
		}
		if err != nil {
			return Identity{}, err
		}
		return p, nil
	})
}

func refusesLogin(err error) bool {
	if errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.UnsupportedSaslMechanism) {
		return true
	}
	// Style exception: franz-go has no type for the challenge by which OAUTHBEARER refuses a token.
	return err != nil && strings.Contains(err.Error(), "oauth")
}

// claims reads a token without checking it, which the brokers do. A token that is no JWT is its own principal.
func (c *remoteCluster) claims(token string) (principal string, expires time.Time) {
	var claims map[string]any
	if parts := strings.Split(token, "."); len(parts) == 3 {
		payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
		_ = json.Unmarshal(payload, &claims)
	}
	if seconds, ok := claims["exp"].(float64); ok {
		expires = time.Unix(int64(seconds), 0)
	}
	if subject, ok := claims[c.subjectClaim].(string); ok {
		return "User:" + subject, expires
	}
	sum := keyOf(token)
	return "Token:" + base64.RawURLEncoding.EncodeToString(sum[:16]), expires
}

// as calls use with a short-lived client of p.
func (c *remoteCluster) as(ctx context.Context, p Identity, use func(context.Context, *kgo.Client) error) error {
	opts, err := c.ClientOptions(p)
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(append(opts, kgo.RequestRetries(3), kgo.DisableClientMetrics())...)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	return use(ctx, cl)
}
