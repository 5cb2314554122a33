// SPDX-License-Identifier: Apache-2.0

package java

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/service/connect/plugindir"
)

// login returns the properties with which the child's clients reach the brokers.
func (r *Runtime) login() (connect.Config, error) {
	p, err := r.readLogin()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", loginSetting, err)
	}

	switch {
	case r.options.Node != nil:
		err = r.completeAtNode(p)
	case len(p) == 0: // A worker in a process of its own is an ordinary user itself.
		p = loginPart(r.settings)
	default:
		p["bootstrap.servers"] = cmp.Or(p["bootstrap.servers"], r.settings.String("bootstrap.servers"))
	}

	nameStoreTypes(p)
	return connect.Config(p), err
}

func loginFile(settings connect.Config) string {
	return cmp.Or(settings.String(loginSetting), filepath.Join(directoryOf(settings), plugindir.ClientConfigFile))
}

// LoginFiles returns the key stores and the secrets that the child's login names.
func LoginFiles(settings connect.Config) config.Files {
	p, _ := client.Load(loginFile(settings)) // A child whose login cannot be read does not start.
	return config.ClientFiles(p)
}

func (r *Runtime) readLogin() (client.Properties, error) {
	p, err := client.Load(loginFile(r.settings))
	if errors.Is(err, fs.ErrNotExist) && !r.settings.Has(loginSetting) {
		return client.Properties{}, nil
	}
	if err != nil {
		return nil, err
	}

	err = config.ResolveProviders(p)
	return loginPart(p), err
}

func (r *Runtime) completeAtNode(p client.Properties) error {
	if len(p) == 0 && r.options.LoginRequired() {
		return errors.New("the brokers require a login, and the Java worker has none. Add a user for it, and name a file " +
			"with that user's client properties in " + loginSetting + " (docs/guide/connect/java.md)")
	}

	node := r.options.Node()
	if keys := p["ssl.keystore.location"]; slices.ContainsFunc(node.Credentials, func(own string) bool { return isSameFile(own, keys) }) {
		return fmt.Errorf("%s is the node's own key store. Give the Java worker a user of its own in %s", keys, loginSetting)
	}

	if p["bootstrap.servers"] != "" {
		return nil
	}
	if err := node.Reach(p); err != nil {
		return fmt.Errorf("%s: %w", loginSetting, err)
	}
	return nil
}

func isSameFile(a, b string) bool {
	first, _ := os.Stat(a)
	second, _ := os.Stat(b)
	return first != nil && second != nil && os.SameFile(first, second)
}

func isOfLogin(name string) bool {
	return name == "bootstrap.servers" || hasAnyPrefix(name, "security.", "sasl.", "ssl.")
}

func loginPart(all map[string]string) client.Properties {
	p := client.Properties{}.Merge(all)
	maps.DeleteFunc(p, func(name, value string) bool { return !isOfLogin(name) || value == "" })
	return p
}

// nameStoreTypes adds what Gregor's clients find out by themselves, and Java's do not.
func nameStoreTypes(p client.Properties) {
	for store, inline := range map[string]string{"ssl.truststore.": "certificates", "ssl.keystore.": "key"} {
		if p[store+"type"] != "" {
			continue
		}
		content, _ := os.ReadFile(p[store+"location"]) // Java reports a missing file.
		if p[store+inline] != "" || bytes.Contains(content, []byte("-----BEGIN ")) {
			p[store+"type"] = "PEM"
		}
	}
}

func hasAnyPrefix(name string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}
