// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"strings"

	"gregor/internal/schema/registryclient"
	"gregor/internal/service"
)

// IsRegistrySetting tells whether Registry reads a setting.
func IsRegistrySetting(name string) bool {
	return strings.HasPrefix(name, "schema.registry.") || strings.HasPrefix(name, "basic.auth.") || strings.HasPrefix(name, "bearer.auth.")
}

// Registry returns a client of schema.registry.url, or else one that calls the registry of this process as p.
// It is nil if there is neither.
func Registry(env *service.Env, settings service.Settings, p service.Identity) (*registryclient.Client, error) {
	if settings.Text("schema.registry.url") != "" {
		return registryclient.FromProperties(settings, registryclient.Config{})
	}
	if url, client, ok := env.Sibling("registry", p); ok {
		return registryclient.New(registryclient.Config{URLs: []string{url}, HTTP: client})
	}
	return nil, nil
}
