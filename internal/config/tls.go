// SPDX-License-Identifier: Apache-2.0

package config

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// TLS has the ssl.* settings of one listener, or of a client.
type TLS struct {
	// MinVersion and MaxVersion are those of crypto/tls; ClientMaxVersion is that of connections
	// which this program opens.
	MinVersion, MaxVersion, ClientMaxVersion uint16

	CipherSuites []uint16   // of TLS 1.2; nil: the default ones
	ClientAuth   ClientAuth // of a listener
	CheckHost    bool       // the server's certificate must have the name of its host

	KeyStore, TrustStore Store

	PrincipalRules string // ssl.principal.mapping.rules

	// A certificate that replaces another one while the broker runs may have another
	// distinguished name, or lack alternative names.
	AllowNameChange, AllowAltNameChange bool

	// ignored has the versions and cipher suites that the settings name beside supported ones.
	ignored []string
}

// Store is a key store or a trust store: a file, or its content in PEM.
type Store struct {
	File         string // "": none
	Password     Secret
	KeyPassword  Secret
	Key          Secret // inline PEM
	Certificates Secret // inline PEM
}

// Given tells whether there is a store.
func (s *Store) Given() bool { return s.File != "" || !s.Certificates.Empty() || !s.Key.Empty() }

// ClientAuth tells whether the clients of a listener must have a certificate.
type ClientAuth int8

const (
	NoClientAuth ClientAuth = iota
	ClientAuthRequested
	ClientAuthRequired
)

// UsesTLS tells whether a security protocol has TLS.
func UsesTLS(protocol string) bool { return protocol == "SSL" || protocol == "SASL_SSL" }

// ParseTLS reads the ssl.* properties. get returns the value of a property, "" if it is not set.
func ParseTLS(get func(name string) string) (TLS, error) {
	clientAuth := strings.ToLower(get("ssl.client.auth"))
	t := TLS{
		ClientAuth: map[string]ClientAuth{"requested": ClientAuthRequested, "required": ClientAuthRequired}[clientAuth],
		CheckHost:  get("ssl.endpoint.identification.algorithm") != "",
		KeyStore: Store{
			File:     get("ssl.keystore.location"),
			Password: NewSecret(get("ssl.keystore.password")), KeyPassword: NewSecret(get("ssl.key.password")),
			Key: NewSecret(get("ssl.keystore.key")), Certificates: NewSecret(get("ssl.keystore.certificate.chain")),
		},
		TrustStore: Store{
			File:     get("ssl.truststore.location"),
			Password: NewSecret(get("ssl.truststore.password")), Certificates: NewSecret(get("ssl.truststore.certificates")),
		},
		PrincipalRules:     get("ssl.principal.mapping.rules"),
		AllowNameChange:    IsTrue(get("ssl.allow.dn.changes")),
		AllowAltNameChange: IsTrue(get("ssl.allow.san.changes")),
	}
	return t, errors.Join(t.versions(get), t.KeyStore.check(), t.TrustStore.check())
}

var tlsVersions = map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

// versions sets the protocol versions and cipher suites. The suites of TLS 1.3 cannot be chosen in
// crypto/tls; they only tell whether TLS 1.3 is used at all. Lists that were written for Java often have items that Go lacks.
// Those items are ignored, unless the list has no others: then the defaults would allow what the list excludes.
func (t *TLS) versions(get func(name string) string) error {
	t.MinVersion, t.MaxVersion = tls.VersionTLS12, tls.VersionTLS13
	const enabled, protocol, suites = "ssl.enabled.protocols", "ssl.protocol", "ssl.cipher.suites"
	if names := SplitList(get(enabled)); len(names) > 0 {
		t.MinVersion, t.MaxVersion = tls.VersionTLS13, tls.VersionTLS12
		for _, name := range names {
			v, ok := tlsVersions[name]
			if !ok {
				t.ignored = append(t.ignored, name)
				continue
			}
			t.MinVersion = min(t.MinVersion, v)
			t.MaxVersion = max(t.MaxVersion, v)
		}
		if len(t.ignored) == len(names) {
			return &ValueError{enabled, get(enabled), names[0] + " is not supported; use TLSv1.2, TLSv1.3"}
		}
	}
	t.ClientMaxVersion = t.MaxVersion
	switch name := get(protocol); name {
	case "", "TLS", "TLSv1.3":
	case "TLSv1.2":
		t.ClientMaxVersion = tls.VersionTLS12
	default:
		return &ValueError{protocol, name, "is not supported; use TLSv1.2, TLSv1.3"}
	}
	var versions []uint16
	names := SplitList(get(suites))
	for _, name := range names {
		s := cipherSuite(name)
		if s == nil {
			t.ignored = append(t.ignored, name)
			continue
		}
		versions = append(versions, s.SupportedVersions...)
		if slices.Contains(s.SupportedVersions, tls.VersionTLS12) {
			t.CipherSuites = append(t.CipherSuites, s.ID)
		}
	}
	if len(names) > 0 && len(versions) == 0 {
		return &ValueError{
			suites, get(suites), fmt.Sprintf("%s is not supported; supported are %s", names[0], strings.Join(cipherSuiteNames(), ", ")),
		}
	}
	if len(versions) > 0 {
		t.MinVersion = max(t.MinVersion, slices.Min(versions))
		t.MaxVersion = min(t.MaxVersion, slices.Max(versions))
		t.ClientMaxVersion = min(t.ClientMaxVersion, t.MaxVersion)
	}
	if t.MinVersion > t.ClientMaxVersion {
		return &ValueError{enabled, get(enabled), "no version is left that " + suites + " and " + protocol + " allow"}
	}
	return nil
}

func cipherSuite(name string) *tls.CipherSuite {
	for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if s.Name == name {
			return s
		}
	}
	return nil
}

func cipherSuiteNames() []string {
	var names []string
	for _, s := range tls.CipherSuites() {
		names = append(names, s.Name)
	}
	return names
}

// check refuses combinations of properties of which some would have no effect, as Kafka does.
func (s *Store) check() error {
	inline := !s.Key.Empty() || !s.Certificates.Empty()
	switch {
	case s.File != "" && !s.Key.Empty():
		return errors.New("ssl.keystore.location and ssl.keystore.key are both set; use one of them")
	case s.File != "" && inline:
		return errors.New("the location of a store and its certificates are both set; use one of them")
	case !s.Key.Empty() && s.Certificates.Empty():
		return errors.New("ssl.keystore.key is set, but ssl.keystore.certificate.chain is not")
	case s.File == "" && !inline && !s.Password.Empty():
		return errors.New("the password of a store is set, but not its location")
	}
	return nil
}

// TLS returns the TLS settings of a listener of this node, or of another node that this one
// connects to.
func (b *Broker) TLS(listener string) TLS {
	if t, ok := b.tls[listener]; ok {
		return t
	}
	return b.tls[""]
}

// Protocol returns the security protocol of a listener of this or another node.
func (b *Broker) Protocol(listener string) string { return b.protocols[listener] }

// secureListeners sets the TLS settings of each listener, and "" has those of any other one.
func (s *Settings) secureListeners(b *Broker, protocols map[string]string) error {
	b.protocols = protocols
	b.tls = map[string]TLS{}
	b.tls[""], _ = s.listenerTLS("", "")
	var problems []error
	for name, protocol := range protocols {
		own := slices.ContainsFunc(b.Listeners, func(l Listener) bool { return l.Name == name })
		if !UsesTLS(protocol) || (!own && !slices.Contains(b.ControllerListenerNames, name)) {
			continue
		}
		t, err := s.listenerTLS(name, protocol)
		if err != nil {
			problems = append(problems, fmt.Errorf("listener %s: %w", name, err))
			continue
		}
		if own && !t.KeyStore.Given() {
			problems = append(problems, fmt.Errorf("listener %s uses %s and needs a certificate: set ssl.keystore.location, or ssl.keystore.key and ssl.keystore.certificate.chain", name, protocol))
		}
		b.tls[name] = t
	}
	slices.SortFunc(problems, func(x, y error) int { return strings.Compare(x.Error(), y.Error()) })
	return errors.Join(problems...)
}

// ignoredTLS warns about the versions and cipher suites that a listener does not offer although its settings name them.
func (s *Settings) ignoredTLS() (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(s.broker.tls)) {
		if ignored := s.broker.tls[name].ignored; name != "" && len(ignored) > 0 {
			warnings = append(warnings, fmt.Sprintf("listener %s: these items of ssl.protocol, ssl.enabled.protocols and ssl.cipher.suites "+
				"are not supported, and only the others are used: %s", name, strings.Join(ignored, ", ")))
		}
	}
	return warnings
}

func (s *Settings) listenerTLS(listener, protocol string) (TLS, error) {
	prefix := "listener.name." + strings.ToLower(listener) + "."
	get := func(name string) string {
		if e, _, ok := s.raw(prefix + name); ok {
			return strings.TrimSpace(e.value)
		}
		// With SASL, a certificate does not tell who the client is; only a setting for the listener
		// itself asks for one (KIP-684).
		if name == "ssl.client.auth" && protocol == "SASL_SSL" {
			return ""
		}
		e, _, _ := s.raw(name)
		return strings.TrimSpace(e.value)
	}

	// To Java, an old name in ssl.protocol only selects an implementation. ssl.enabled.protocols still decides on the versions.
	context := get("ssl.protocol")
	if !slices.Contains([]string{"SSL", "SSLv3", "TLSv1", "TLSv1.1"}, context) {
		return ParseTLS(get)
	}
	t, err := ParseTLS(func(name string) string {
		if name == "ssl.protocol" {
			return ""
		}
		return get(name)
	})
	t.ignored = append(t.ignored, context)
	return t, err
}
