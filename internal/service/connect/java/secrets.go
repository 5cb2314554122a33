// SPDX-License-Identifier: Apache-2.0

package java

import (
	"context"
	"net/http"

	"gregor/connect"
	"gregor/internal/service/connect/secret"
	"gregor/internal/service/connect/store"
)

func passwordSettings(names []string) (settings []connect.Setting) {
	for _, name := range names {
		settings = append(settings, connect.Setting{Name: name, Type: connect.SettingPassword})
	}
	return settings
}

// secretsOf resolves references only to learn what must be hidden. The child reports those that fail.
func (r *Runtime) secretsOf(config connect.Config, passwords []string) secret.Set {
	return r.Secrets(Connector{Config: config, Passwords: passwordSettings(passwords)})
}

// Secrets returns those of a connector, with the current values of its references.
func (r *Runtime) Secrets(c Connector) secret.Set {
	_, set, _ := secret.Resolve(c.Config, r.settings, c.Passwords, connect.Access{})
	return set
}

func (r *Runtime) noteSecrets(stored store.Snapshot) {
	claims := r.herder.Snapshot().Java.Claims
	var sets []secret.Set
	for name, c := range stored.Connectors {
		sets = append(sets, r.secretsOf(c.Config, claims[name].Passwords))
	}
	r.storedSecrets.Store(sets)
}

// hider returns the function that removes secrets from the output of a child with these properties.
func (r *Runtime) hider(properties connect.Config) func(string) string {
	own := r.secretsOf(properties, nil)
	return func(text string) string { return r.hideOfConnectors(own.Hide(text)) }
}

func (r *Runtime) hideOfConnectors(text string) string {
	for _, set := range r.storedSecrets.Load() {
		text = set.Hide(text)
	}
	return r.sentSecrets.Load().Hide(text)
}

// hide removes all known secrets from a text of a child.
func (r *Runtime) hide(text string) string {
	if output := r.output.Load(); output != nil {
		return output.Hide(text)
	}
	return r.hideOfConnectors(text)
}

// passwordsOf asks a child which properties of a configuration have the type PASSWORD.
func (r *Runtime) passwordsOf(ctx context.Context, config connect.Config) (names []string, _ error) {
	for prefix, class := range namedClasses(config) {
		response, err := r.Call(ctx, Request{Method: http.MethodGet, Path: pluginPath(class)})
		if isRefusal(err) {
			continue // The validation explains an unknown class better.
		}
		if err != nil {
			return nil, err
		}

		var definitions []struct{ Name, Type string }
		if err := decode(response, &definitions); err != nil {
			return nil, err
		}
		for _, d := range definitions {
			if d.Type == connect.SettingPassword && config.Has(prefix+d.Name) {
				names = append(names, prefix+d.Name)
			}
		}
	}
	return union(names), nil
}
