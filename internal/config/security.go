// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/config/jaas"
)

// StandardAuthorizer is the value of authorizer.class.name that turns access control on.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// Security has the settings of access control and of authentication by SASL.
type Security struct {
	Authorizer   bool     // access control is on
	SuperUsers   []string // principals that may do everything, such as User:admin
	AllowIfNoACL bool     // everybody may use resources without an ACL

	// SASL has the settings of each listener by its name (upper case), also of those that other
	// nodes have; it is complete for all whose protocol is SASL_PLAINTEXT or SASL_SSL.
	SASL map[string]SASL
	// The mechanisms by which this node logs in at other brokers and at controllers.
	InterBrokerMechanism string
	ControllerMechanism  string

	MaxReceiveBytes int           // of one frame before the client has logged in
	FailureDelay    time.Duration // before a failed login is answered and its connection closed

	Tokens DelegationTokens
}

// IsSecured tells whether the node has access control, or a listener at which clients log in.
func (b *Broker) IsSecured() bool {
	return b.Security.Authorizer || slices.ContainsFunc(b.Listeners, func(l Listener) bool {
		return strings.HasPrefix(l.Protocol, "SASL_") || (l.Protocol == "SSL" && b.TLS(l.Name).ClientAuth == ClientAuthRequired)
	})
}

// SASL has the settings of one listener.
type SASL struct {
	Mechanisms []string // enabled for clients
	// Logins are those of sasl.jaas.config, by mechanism: the users of PLAIN, and the name and
	// password by which nodes log in at each other.
	Logins map[string]jaas.Login
	// MaxSession is, by mechanism, the time after which a client must authenticate again; 0: never.
	MaxSession map[string]time.Duration
	OAuth      OAuth
	Kerberos   Kerberos
}

// The mechanisms of SASL.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI"
)

var kafkaMechanisms = []string{Plain, ScramSHA256, ScramSHA512, OAuthBearer, GSSAPI}

// mechanismProperties are the beginnings of those that can be set for one mechanism of a listener:
// listener.name.<listener>.<mechanism>.<property>.
var mechanismProperties = []string{
	"connections.max.reauth.ms", "sasl.jaas.config", "sasl.server.callback.handler.class",
	"sasl.login.", "sasl.kerberos.", "sasl.oauthbearer.", "gregor.kerberos.", "gregor.oauthbearer.",
}

// withoutMechanism removes the mechanism from the property of a listener.
func withoutMechanism(property string) string {
	mechanism, rest, _ := strings.Cut(property, ".")
	for _, p := range mechanismProperties {
		if strings.HasPrefix(rest, p) && slices.Contains(kafkaMechanisms, strings.ToUpper(mechanism)) {
			return rest
		}
	}
	return property
}

// firstSet returns the value of the first of names that is set, else the default of the last.
func (s *Settings) firstSet(names ...string) entry {
	for _, name := range names {
		if e, src, ok := s.raw(name); ok && src > FromDefault {
			return e
		}
	}
	e, _, _ := s.raw(names[len(names)-1])
	return e
}

func (s *Settings) security(b *Broker) error {
	b.Security = Security{
		Authorizer:           s.text("authorizer.class.name") != "",
		SuperUsers:           splitPrincipals(s.text("super.users")),
		AllowIfNoACL:         s.flag("allow.everyone.if.no.acl.found"),
		SASL:                 map[string]SASL{},
		InterBrokerMechanism: s.text("sasl.mechanism.inter.broker.protocol"),
		ControllerMechanism:  s.text("sasl.mechanism.controller.protocol"),
		MaxReceiveBytes:      s.int("sasl.server.max.receive.size"),
		FailureDelay:         s.ms("connection.failed.authentication.delay.ms"),
		Tokens:               s.delegationTokens(),
	}
	protocols := b.protocols // none if the listeners are invalid, which addresses reports
	var err error
	for _, name := range slices.Sorted(maps.Keys(protocols)) {
		if strings.HasPrefix(protocols[name], "SASL_") {
			if b.Security.SASL[name], err = s.sasl(name); err != nil {
				return err
			}
		}
	}
	const between = "security.inter.broker.protocol"
	if want := s.text(between); b.InterBrokerListener != "" && s.set(between) && protocols[b.InterBrokerListener] != want {
		return &ValueError{between, want, fmt.Sprintf("no advertised listener of that name; brokers use %s, which is %s", b.InterBrokerListener, protocols[b.InterBrokerListener])}
	}
	return s.checkMechanisms(b, protocols)
}

// sasl returns the settings of one listener.
func (s *Settings) sasl(listener string) (SASL, error) {
	prefix := "listener.name." + strings.ToLower(listener) + "."
	const enabled, session = "sasl.enabled.mechanisms", "connections.max.reauth.ms"
	out := SASL{
		Mechanisms: withoutRepeats(SplitList(s.firstSet(prefix+enabled, enabled).value)),
		Logins:     map[string]jaas.Login{},
		MaxSession: map[string]time.Duration{},
	}
	for _, mechanism := range kafkaMechanisms {
		own := prefix + strings.ToLower(mechanism) + "."
		if e, _, ok := s.raw(own + "sasl.jaas.config"); ok {
			l, err := jaas.Parse(e.value)
			if want := loginModules[mechanism]; err == nil && l.Module != want {
				err = fmt.Errorf("the login module of %s is %s", mechanism, want)
			}
			if err != nil {
				return out, &ValueError{own + "sasl.jaas.config", hidden, err.Error()}
			}
			out.Logins[mechanism] = l
		}
		e := s.firstSet(own+session, prefix+session, session)
		if n, err := Brokers.Lookup(session).Parse(e.value); err == nil && n.(int64) > 0 {
			out.MaxSession[mechanism] = time.Duration(min(n.(int64), int64(Forever/time.Millisecond))) * time.Millisecond
		}
	}
	var err error
	if out.OAuth, err = s.forMechanism(prefix, OAuthBearer).oauth(out.Logins[OAuthBearer]); err != nil {
		return out, fmt.Errorf("%s: %w", LoginProperty(listener, OAuthBearer), err)
	}
	out.Kerberos, err = s.forMechanism(prefix, GSSAPI).kerberos(out.Logins[GSSAPI])
	return out, err
}

var loginModules = map[string]string{
	Plain: jaas.PlainModule, ScramSHA256: jaas.ScramModule,
	ScramSHA512: jaas.ScramModule, OAuthBearer: jaas.OAuthModule, GSSAPI: jaas.Krb5Module,
}

// checkMechanisms refuses mechanisms that are unknown or lack settings where a listener needs them.
func (s *Settings) checkMechanisms(b *Broker, protocols map[string]string) error {
	unknown := "is not one of " + strings.Join(kafkaMechanisms, ", ")
	for _, l := range b.Listeners {
		if !strings.HasPrefix(l.Protocol, "SASL_") {
			continue
		}
		mechanisms := b.Security.SASL[l.Name].Mechanisms
		for _, m := range mechanisms {
			if !slices.Contains(kafkaMechanisms, m) {
				return &ValueError{
					"sasl.enabled.mechanisms", strings.Join(mechanisms, ","),
					fmt.Sprintf("listener %s would offer %s, which %s", l.Name, m, unknown),
				}
			}
			if err := b.Security.SASL[l.Name].checkServer(l.Name, m); err != nil {
				return fmt.Errorf("listener %s offers %s, so %w", l.Name, m, err)
			}
		}
	}
	between := func(property, mechanism, listener string) error {
		if !strings.HasPrefix(protocols[listener], "SASL_") {
			return nil
		}
		if !slices.Contains(kafkaMechanisms, mechanism) {
			return &ValueError{property, mechanism, fmt.Sprintf("nodes authenticate at listener %s with it, and it %s", listener, unknown)}
		}
		enabled := b.Security.SASL[listener].Mechanisms
		listens := slices.ContainsFunc(b.Listeners, func(l Listener) bool { return l.Name == listener })
		if listens && !slices.Contains(enabled, mechanism) {
			return &ValueError{property, mechanism, fmt.Sprintf("must be included in sasl.enabled.mechanisms of listener %s, which is %s", listener, strings.Join(enabled, ","))}
		}
		if err := b.Security.SASL[listener].checkClient(mechanism); err != nil {
			return fmt.Errorf("nodes authenticate at listener %s with %s (%s), so %w", listener, mechanism, property, err)
		}
		if l := b.Security.SASL[listener].Logins[mechanism]; usesPassword(mechanism) && (l.Username() == "" || l.Password() == "") {
			return fmt.Errorf("nodes authenticate at listener %s with %s (%s), so %s must have the username and password of this node", listener, mechanism, property, LoginProperty(listener, mechanism))
		}
		return nil
	}
	if err := between("sasl.mechanism.inter.broker.protocol", b.Security.InterBrokerMechanism, b.InterBrokerListener); err != nil {
		return err
	}
	for _, name := range b.ControllerListenerNames {
		if err := between("sasl.mechanism.controller.protocol", b.Security.ControllerMechanism, name); err != nil {
			return err
		}
	}
	if len(b.QuorumVoters) > 1 || len(b.QuorumBootstrap) > 1 {
		if err := b.CheckControllerLogin(); err != nil {
			return err
		}
	}
	return s.checkNodeRights(b)
}

// checkNodeRights refuses a node that controllers would not serve: it must be a super user there,
// because the ACLs are in the log that it has yet to read from them.
func (s *Settings) checkNodeRights(b *Broker) error {
	listener := b.ControllerListener()
	at, login := b.Security.SASL[listener]
	if !login || !b.Security.Authorizer || (len(b.QuorumVoters) < 2 && len(b.QuorumBootstrap) == 0) {
		return nil
	}
	mechanism, _ := b.NodeMechanism(listener)
	if !usesPassword(mechanism) {
		return nil // only the controllers know the principal, and they report a refusal
	}
	l := at.Logins[mechanism]
	if me := "User:" + l.Username(); !slices.Contains(b.Security.SuperUsers, me) {
		return &ValueError{"super.users", s.text("super.users"), fmt.Sprintf(
			"node %d is %s at the controllers' listener %s (%s), which must be a super user", b.NodeID, me, listener, LoginProperty(listener, mechanism))}
	}
	return nil
}

// LoginProperty is the property that has the login of a mechanism at a listener.
func LoginProperty(listener, mechanism string) string {
	return "listener.name." + strings.ToLower(listener+"."+mechanism) + ".sasl.jaas.config"
}

// ControllerListener is the name of the listener for requests to controllers: the first of
// controller.listener.names.
//
// Differs from Kafka: if that is not set, it is the inter-broker listener, so that one listener is
// enough.
func (b *Broker) ControllerListener() string {
	if len(b.ControllerListenerNames) > 0 {
		return b.ControllerListenerNames[0]
	}
	return b.InterBrokerListener
}

// NodeMechanism is the mechanism by which nodes log in at a listener.
func (b *Broker) NodeMechanism(listener string) (mechanism, property string) {
	if slices.Contains(b.ControllerListenerNames, listener) {
		return b.Security.ControllerMechanism, "sasl.mechanism.controller.protocol"
	}
	return b.Security.InterBrokerMechanism, "sasl.mechanism.inter.broker.protocol"
}

// CheckControllerLogin refuses SCRAM between several controllers: its passwords are in the log that
// the controllers write, and they need each other to elect who writes it.
func (b *Broker) CheckControllerLogin() error {
	listener := b.ControllerListener()
	mechanism, property := b.NodeMechanism(listener)
	if _, login := b.Security.SASL[listener]; !login || (mechanism != ScramSHA256 && mechanism != ScramSHA512) {
		return nil
	}
	return &ValueError{property, mechanism, "several controllers cannot authenticate at each other with it: its passwords are in the metadata log, which they can only read once they have elected a leader; use another mechanism, or the protocol SSL, for listener " + listener}
}

// splitPrincipals splits super.users, which has semicolons because names may contain commas.
func splitPrincipals(s string) []string {
	var out []string
	for _, p := range strings.Split(s, ";") {
		p = strings.TrimSpace(p)
		if p != "" {
			out = append(out, p)
		}
	}
	return withoutRepeats(out)
}

// principals allows lists of Type:name.
func principals() Valid {
	return Valid{
		Text: "type:name;type:name...", Why: "must be principals such as User:admin, separated by semicolons",
		ok: func(v any) bool {
			return !slices.ContainsFunc(splitPrincipals(v.(string)), func(p string) bool {
				kind, name, ok := strings.Cut(p, ":")
				return !ok || kind == "" || name == ""
			})
		},
	}
}

// authorizerClass allows Kafka's own authorizer, and none.
func authorizerClass() Valid {
	return builtinClass(StandardAuthorizer, "Authorizer")
}
