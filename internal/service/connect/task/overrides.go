// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
)

func overridePolicy(class string) string {
	return strings.TrimSuffix(class[strings.LastIndexByte(class, '.')+1:], "ConnectorClientConfigOverridePolicy")
}

func checkOverridePolicy(class string) error {
	if !slices.Contains([]string{"All", "None", "Principal", "Allowlist"}, overridePolicy(class)) {
		return errors.New("must be All, None, Principal or Allowlist")
	}
	return nil
}

// checkOverrides applies connector.client.config.override.policy (KIP-458), and checks the values.
func (c *configured) checkOverrides() error {
	var errs []error
	for _, role := range []string{roleProducer, roleConsumer, roleAdmin} {
		prefix := role + ".override."
		names := slices.Sorted(maps.Keys(c.config.Prefixed(prefix)))
		for _, name := range names {
			if err := c.rt.allowOverride(name, c.config.String(prefix+name)); err != nil {
				errs = append(errs, connect.InvalidSetting(prefix+name, "%v", err))
			}
		}
		if len(names) == 0 || len(errs) > 0 {
			continue
		}
		cc := c.clientConfig(role, "")
		cc.warnings = io.Discard
		if _, err := cc.options(); err != nil {
			// Style exception: the message is the only place that names the property.
			named := slices.IndexFunc(names, func(name string) bool { return strings.Contains(err.Error(), name) })
			errs = append(errs, &connect.SettingError{Name: prefix + names[max(0, named)], Message: err.Error()})
		}
	}
	return errors.Join(errs...)
}

func (rt *Runtime) allowOverride(name, value string) error {
	policy := overridePolicy(rt.worker.String("connector.client.config.override.policy"))
	allowed := map[string][]string{
		"All":       {name},
		"Principal": {"security.protocol", "sasl.mechanism", "sasl.jaas.config"},
		"Allowlist": rt.worker.List("connector.client.config.override.allowlist"),
	}
	switch {
	case !slices.Contains(allowed[policy], name):
		return fmt.Errorf("the '%s' policy does not allow '%s' to be overridden in the connector configuration", policy, name)
	case rt.options.Confined && decidesIdentity(name):
		return errOwnedLogin
	case strings.HasPrefix(name, "config.providers"):
		return errors.New("only the worker defines config providers")
	case value == "":
	case name == "sasl.jaas.config":
		return rt.checkLoginFiles(value)
	case strings.HasSuffix(name, ".url"):
		if u, err := url.Parse(value); err == nil && u.Scheme == "file" {
			return rt.access.CheckSecret(cmp.Or(u.Path, u.Opaque), "")
		}
	case config.PathUseOf(name) == config.PathCredential, strings.HasSuffix(name, "store.location"):
		return rt.access.CheckCredential(value)
	case config.PathUseOf(name) != config.NotAPath, strings.HasSuffix(name, ".location"), strings.HasSuffix(name, ".file"):
		return rt.access.CheckSecret(value, "")
	}
	return nil
}

func (rt *Runtime) checkLoginFiles(config string) (refusal error) {
	login, err := jaas.Parse(config)
	if err != nil {
		login, _ = jaas.Parse(config + ";") // The client does the same, and reports a syntax error.
	}
	for _, option := range []string{"keyTab", "ticketCache", "ssl.keystore.location", "ssl.truststore.location"} {
		if path := strings.TrimSpace(login.Text(option)); path != "" {
			refusal = cmp.Or(refusal, rt.access.CheckCredential(strings.TrimPrefix(path, "FILE:")))
		}
	}
	return refusal
}
