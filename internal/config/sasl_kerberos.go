// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/config/jaas"
	"gregor/internal/config/principal"
)

// Kerberos has the settings of GSSAPI for one listener, or for a client.
type Kerberos struct {
	ConfigFile string // krb5.conf; "": that of the system
	Service    string // the first component of the brokers' principals
	Rules      []string
	Renewal    Renewal

	// The options of Krb5LoginModule.
	Principal      string
	Keytab         string // "": none is used
	UseTicketCache bool
	TicketCache    string // "": that of the user
}

const kerberosRules = "sasl.kerberos.principal.to.local.rules"

func (s *Settings) kerberos(login jaas.Login) (Kerberos, error) {
	const service = "sasl.kerberos.service.name"
	k := Kerberos{
		ConfigFile: s.text("gregor.kerberos.config.file"),
		Service:    cmp.Or(login.Text("serviceName"), s.text(service)),
		Rules:      SplitList(s.firstSet(kerberosRules).value),
		Renewal: Renewal{
			Factor: s.share("sasl.kerberos.ticket.renew.window.factor"), Jitter: s.share("sasl.kerberos.ticket.renew.jitter"),
			MinPeriod: s.nonNegativeMs("sasl.kerberos.min.time.before.relogin"),
		},
		Principal:      login.Text("principal"),
		UseTicketCache: login.Flag("useTicketCache"),
		TicketCache:    login.Text("ticketCache"),
	}
	if login.Flag("useKeyTab") {
		k.Keytab = login.Text("keyTab")
	}
	if name := s.text(service); name != "" && name != k.Service {
		return k, &ValueError{service, name, "differs from serviceName in sasl.jaas.config"}
	}
	return k, nil
}

func (k *Kerberos) checkAcceptor(listener string) error {
	if k.Keytab == "" || k.Principal == "" {
		return fmt.Errorf("%s must have useKeyTab=true, keyTab and principal; or choose other sasl.enabled.mechanisms", LoginProperty(listener, GSSAPI))
	}
	if _, err := principal.ParseKerberosRules(k.Rules); err != nil {
		return &ValueError{kerberosRules, strings.Join(k.Rules, ","), err.Error()}
	}
	return nil
}

func (k *Kerberos) checkInitiator() error {
	switch {
	case !k.UseTicketCache && (k.Keytab == "" || k.Principal == ""):
		return errors.New("sasl.jaas.config must have useKeyTab=true, keyTab and principal, or useTicketCache=true")
	case k.Service == "":
		return errors.New("sasl.kerberos.service.name must be set")
	}
	return nil
}
