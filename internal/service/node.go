// SPDX-License-Identifier: Apache-2.0

package service

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// Node is the broker in the process of a service.
type Node interface {
	Settings() *config.Settings
	ClusterID() string
	Metrics() prometheus.Registerer
	// HasTopic looks a topic up in the metadata of the node, without a request.
	HasTopic(name string) bool

	// Dial returns a connection to a broker that needs no TLS and no login. Bootstrap is the first address.
	Dial(ctx context.Context, addr string, who acl.Client) (net.Conn, error)
	Bootstrap() string
	// Endpoints are the advertised listeners, for clients that log in by themselves.
	Endpoints() []config.Endpoint

	// The checks are those of ClientListeners. An error refuses the login, and was logged and audited.
	ClientListeners() []config.Listener
	CheckPassword(user, password, host string) (acl.Client, error)
	CheckToken(ctx context.Context, token, host string) (who acl.Client, expires time.Time, err error)
	CheckCertificate(state *tls.ConnectionState, user, host string) (acl.Client, error)
	// CredentialStamp changes with the password of a user; "" if there is no such user.
	CredentialStamp(user string) string
	Rights(who acl.Client) *acl.Rights
	// AuditDenial records that a service has refused a request without sending it to a broker.
	AuditDenial(who acl.Client, service, request string, t acl.ResourceType, op acl.Operation, name string)
	// AuditRequest records a request that a service has decided by itself, and answered with an HTTP status.
	AuditRequest(who acl.Client, service string, a acl.Attempt, status int)
	// AuditFailedLogin records a login that a service has refused by itself. host may be "". See httpd.FailedLogins.
	AuditFailedLogin(host, service, reason string)

	// Sign returns a token that every node can Verify as long as this process runs.
	Sign(purpose string, data []byte) string
	Verify(ctx context.Context, purpose, token string) ([]byte, error)

	// Advertised returns what the other brokers were given by Advertise.
	Advertise(service, url string)
	Advertised(ctx context.Context, service string) []string

	// NoteExposed lets the node report an unprotected listener as a cause.
	NoteExposed(l activity.ExposedListener)

	// Mount serves a path at HTTPAddr, which is "" if the node has no HTTP listener.
	Mount(path string, h http.Handler)
	HTTPAddr() string
}

// DialFunc is the argument of kgo.Dialer.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// Dialer returns Node.Dial for p; nil without a Node.
func (e *Env) Dialer(p Identity) DialFunc {
	if e.Node == nil {
		return nil
	}
	return dialer(e.Node, p)
}

// LacksTopic tells whether the Node knows no such topic. It is false without a Node.
func (e *Env) LacksTopic(name string) bool { return e.Node != nil && !e.Node.HasTopic(name) }

var errNoPrincipal = errors.New("the request has no principal")

func dialer(n Node, p Identity) DialFunc {
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		if p.Principal == "" {
			return nil, errNoPrincipal
		}
		return n.Dial(ctx, addr, p.Client())
	}
}

// ownCluster is the cluster of a Node.
type ownCluster struct {
	node     Node
	clientID string
	// passwords are cached because SCRAM takes milliseconds, and HTTP sends the password with each request.
	passwords cache[acl.Client]
}

func (o *ownCluster) ClientOptions(p Identity) ([]kgo.Opt, error) {
	return []kgo.Opt{
		kgo.SeedBrokers(o.node.Bootstrap()), kgo.Dialer(dialer(o.node, p)), kgo.ClientID(o.clientID),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.DisableClientMetrics(),
	}, nil
}

func (o *ownCluster) LoginRequired() bool {
	b := o.node.Settings().Broker()
	return slices.ContainsFunc(o.node.ClientListeners(), func(l config.Listener) bool {
		return strings.HasPrefix(l.Protocol, "SASL_") || (l.Protocol == "SSL" && b.TLS(l.Name).ClientAuth == config.ClientAuthRequired)
	})
}

func (o *ownCluster) Login(ctx context.Context, c Credentials) (Identity, error) {
	var who acl.Client
	var err error
	p := Identity{Host: c.Host, credentials: &c}
	switch {
	case c.TLS != nil:
		who, err = o.node.CheckCertificate(c.TLS, c.User, c.Host)
		p.Expires, p.credentials = certificateEnd(c.TLS), nil
	case c.Token != "":
		who, p.Expires, err = o.node.CheckToken(ctx, c.Token, c.Host)
	default:
		// The stamp is read first, so that a password that changes during the check ends the login.
		p.User, p.Stamp = c.User, o.node.CredentialStamp(c.User)
		key := keyOf(c.User, c.Password, c.Host, p.Stamp)
		who, err = o.passwords.get(key, func() (acl.Client, error) { return o.node.CheckPassword(c.User, c.Password, c.Host) })
	}
	if err != nil {
		return Identity{}, ErrLogin
	}
	p.Principal, p.Groups = who.Principal, who.Groups
	return p, nil
}

func (o *ownCluster) May(_ context.Context, p Identity, t acl.ResourceType, op acl.Operation, name string) (bool, error) {
	return p.Principal != "" && o.node.Rights(p.Client()).May(t, op, name), nil
}
