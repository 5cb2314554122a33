// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"gregor/internal/service"
	"gregor/internal/service/console/source"
	"gregor/internal/service/httpd"
)

const settingPrefix = "gregor.console."

// knownSettings are without the prefix. An area that reads others adds them in its init function.
var knownSettings = []string{
	"enable", "listeners", "name", "hosts", "changes", "export", "secret", "tolerance.ms", "metrics.url", "search.bytes.per.second",
	"oidc.issuer", "oidc.client.id", "oidc.client.secret", "oidc.scope",
}

type settings struct {
	service.Settings // without the prefix

	name, issuer string
	hosts        httpd.Hosts
	instances    instanceDialing
	changesNever bool
	export       bool
	tolerance    time.Duration
	key          []byte // signs cookies; nil: the node does
	cookie       string // the name of the session's
}

const minSecretLength = 32

func readSettings(env *service.Env) (settings, error) {
	s := settings{Settings: env.Settings.Below(settingPrefix)}
	changes, badChanges := env.Settings.Choice(settingPrefix+"changes", "ask", "never")
	export, badExport := env.Settings.Choice(settingPrefix+"export", "true", "false")
	tolerance, badTolerance := env.Settings.Int(settingPrefix+"tolerance.ms", int(source.DefaultTolerance.Milliseconds()), 1)
	_, badRate := env.Settings.Int(settingPrefix+"search.bytes.per.second", 0, 0)
	s.name, s.issuer = s.Text("name"), s.Text("oidc.issuer")
	s.changesNever, s.export, s.tolerance = changes == "never", export == "true", time.Duration(tolerance)*time.Millisecond

	names, cluster := s.List("hosts"), rand.Text()
	if env.Node != nil {
		cluster = env.Node.ClusterID()
		s.name = cmp.Or(s.name, cluster)
		for _, e := range env.Node.Settings().Broker().Advertised {
			names = append(names, e.Host)
		}
	}
	// A browser shares cookies among all ports of a host, so the name depends on the cluster.
	s.hosts, s.cookie = httpd.NewHosts(names...), fmt.Sprintf("gregor-%.6x", sha256.Sum256([]byte(cluster)))
	if s.Text("secret") != "" || env.Node == nil {
		s.key = []byte(cmp.Or(s.Text("secret"), rand.Text()))
	}
	var badInstances error
	s.instances, badInstances = readInstanceDialing(env)
	return s, errors.Join(badInstances, badChanges, badExport, badTolerance, badRate, s.check())
}

func (s settings) check() error {
	secret, dashboards := s.Text("secret"), s.Text("metrics.url")
	switch {
	case secret != "" && len(secret) < minSecretLength:
		return fmt.Errorf("%ssecret must have at least %d characters", settingPrefix, minSecretLength)
	case dashboards != "" && !strings.HasPrefix(dashboards, "http://") && !strings.HasPrefix(dashboards, "https://"):
		return fmt.Errorf("%smetrics.url must begin with http:// or https://", settingPrefix)
	case (s.issuer == "") != (s.Text("oidc.client.id") == ""):
		return fmt.Errorf("%soidc.issuer and %[1]soidc.client.id must be set together", settingPrefix)
	case s.issuer != "" && !isPrivate(s.issuer):
		return fmt.Errorf("%soidc.issuer must begin with https://", settingPrefix)
	}
	return nil
}

func warnOfUnknownSettings(env *service.Env) {
	var known []string
	for _, name := range knownSettings {
		known = append(known, settingPrefix+name)
	}
	env.WarnUnknown(known, func(name string) bool {
		return strings.HasPrefix(name, settingPrefix+"ssl.") || strings.HasPrefix(name, settingPrefix+"streams.ssl.")
	})
}

func isLoopback(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

// isPrivate tells whether other machines cannot read what is sent to a URL.
func isPrivate(address string) bool {
	return strings.HasPrefix(address, "https://") || strings.HasPrefix(address, "http://") && isLoopback(address)
}
