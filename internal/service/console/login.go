// SPDX-License-Identifier: Apache-2.0

package console

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/service"
)

func (c *call) clientCertificate() (service.Credentials, bool) {
	if c.certificate == nil {
		return service.Credentials{}, false
	}
	return c.certificate(c.r)
}

// loginMethods are those of the cluster's client listeners.
func (c *call) loginMethods() (methods []string) {
	if !c.loginRequired() {
		return nil
	}
	for _, l := range c.env.Node.ClientListeners() {
		for _, mechanism := range c.env.Node.Settings().Broker().Security.SASL[l.Name].Mechanisms {
			switch {
			case mechanism == "PLAIN" || strings.HasPrefix(mechanism, "SCRAM-"):
				methods = append(methods, "password")
			case mechanism == "OAUTHBEARER" && c.settings.issuer != "":
				methods = append(methods, "oidc")
			case mechanism == "OAUTHBEARER":
				methods = append(methods, "token")
			}
		}
	}
	if _, has := c.clientCertificate(); has || len(methods) == 0 {
		methods = append(methods, "certificate")
	}
	return admin.SortedSet(methods)
}

// logIn uses the client certificate if the input is empty.
func logIn(c *call, in struct{ User, Password, Token string }) (none, error) {
	with, hasCertificate := c.clientCertificate()
	switch {
	case !c.loginRequired():
		return none{}, invalid("This cluster has no logins.")
	case in.Token != "":
		with = service.Credentials{Token: strings.TrimSpace(in.Token), Host: c.host()}
	case in.User != "":
		with = service.Credentials{User: in.User, Password: in.Password, Host: c.host()}
	case !hasCertificate && slices.Contains(c.loginMethods(), "certificate"):
		return none{}, invalid("The browser has sent no client certificate. The console needs an https address in gregor.console.listeners to ask for one.")
	case !hasCertificate:
		return none{}, invalid("Enter your credentials.")
	}
	if wait := c.failures.attempt(with.User, c.host(), time.Now()); wait > 0 {
		return none{}, fail(http.StatusTooManyRequests, "Too many logins have failed. Try again in %s.", diagnose.Duration(wait+time.Second))
	}
	err := c.beginSession(with)
	if err == nil {
		c.failures.succeeded(with.User, c.host())
	}
	return none{}, err
}

// beginSession checks credentials, and keeps none of them.
func (c *call) beginSession(with service.Credentials) error {
	s := session{Until: time.Now().Add(sessionTime)}
	if with.TLS == nil && with.Token == "" {
		s.User, s.Stamp = with.User, c.env.Node.CredentialStamp(with.User)
	}
	p, err := c.env.Login(c.ctx, with)
	switch {
	case errors.Is(err, service.ErrLogin) && with.Token != "":
		return fail(http.StatusUnauthorized, "The token is not valid.")
	case errors.Is(err, service.ErrLogin):
		return fail(http.StatusUnauthorized, "The user or the password is wrong.")
	case err != nil:
		return err
	}
	s.Principal, s.Groups = p.Principal, p.Groups
	if !p.Expires.IsZero() && p.Expires.Before(s.Until) {
		s.Until = p.Expires
	}
	return c.writeSession(s)
}
