// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config/jaas"
)

// saslScope returns settings that consist of the SASL properties for which get has a value.
func saslScope(get func(name string) (string, bool)) *Settings {
	s := &Settings{}
	s.layers[FromThisBroker] = map[string]entry{}
	for i := range saslRows {
		if v, ok := get(saslRows[i].Name); ok {
			s.layers[FromThisBroker][saslRows[i].Name] = entry{value: v}
		}
	}
	return s
}

// forMechanism returns the SASL properties of one mechanism of the listener with a prefix.
func (s *Settings) forMechanism(prefix, mechanism string) *Settings {
	prefixes := []string{prefix + strings.ToLower(mechanism) + ".", prefix, ""}
	return saslScope(func(name string) (string, bool) {
		for _, p := range prefixes {
			if e, src, _ := s.raw(p + name); src > FromDefault {
				return e.value, true
			}
		}
		return "", false
	})
}

// share returns a number between 0 and 1.
func (s *Settings) share(name string) float64 {
	f, _ := s.value(name).(float64)
	return min(max(f, 0), 1)
}

// ClientSASL reads the settings with which a client logs in by a mechanism.
func ClientSASL(mechanism string, login jaas.Login, get func(name string) (string, bool)) (SASL, error) {
	out := SASL{Logins: map[string]jaas.Login{mechanism: login}}
	if !slices.Contains(kafkaMechanisms, mechanism) {
		return out, fmt.Errorf("sasl.mechanism %q is not one of %s", mechanism, strings.Join(kafkaMechanisms, ", "))
	}
	if usesPassword(mechanism) {
		return out, nil
	}
	for i := range saslRows {
		if v, ok := get(saslRows[i].Name); ok {
			if err := saslRows[i].check(v); err != nil {
				return out, err
			}
		}
	}
	var err error
	if mechanism == GSSAPI {
		out.Kerberos, err = saslScope(get).kerberos(login)
	} else {
		out.OAuth, err = saslScope(get).oauth(login)
		encode, _ := get(oauthPrefix + "header.urlencode")
		out.OAuth.Request.EncodeHeader = strings.EqualFold(strings.TrimSpace(encode), "true")
	}
	return out, errors.Join(err, out.checkClient(mechanism))
}

// ClientTLS reads the ssl.* properties of a client, which checks host names unless told otherwise.
func ClientTLS(get func(name string) (string, bool)) (TLS, error) {
	return ParseTLS(func(name string) string {
		if v, set := get(name); set || name != "ssl.endpoint.identification.algorithm" {
			return strings.TrimSpace(v)
		}
		return "https"
	})
}

func usesPassword(mechanism string) bool { return mechanism != GSSAPI && mechanism != OAuthBearer }

// checkServer returns what a listener lacks to offer a mechanism.
func (s SASL) checkServer(listener, mechanism string) error {
	switch _, hasLogin := s.Logins[mechanism]; {
	case mechanism == GSSAPI:
		return s.Kerberos.checkAcceptor(listener)
	case mechanism == OAuthBearer:
		return s.OAuth.Validation.check()
	case mechanism == Plain && !hasLogin:
		return fmt.Errorf("%s must name its users", LoginProperty(listener, mechanism))
	}
	return nil
}

// checkClient returns what is missing to get a ticket or a token.
func (s SASL) checkClient(mechanism string) error {
	switch mechanism {
	case GSSAPI:
		return s.Kerberos.checkInitiator()
	case OAuthBearer:
		return s.OAuth.Request.check()
	}
	return nil
}

// OwnName is the name under which the owner of the settings logs in. For GSSAPI and OAUTHBEARER its
// principal may be another one.
func (s SASL) OwnName(mechanism string) string {
	switch mechanism {
	case GSSAPI:
		return s.Kerberos.Principal
	case OAuthBearer:
		return s.OAuth.Request.ClientID
	}
	return s.Logins[mechanism].Username()
}
