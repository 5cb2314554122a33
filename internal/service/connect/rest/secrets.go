// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"

	"gregor/connect"
	"gregor/internal/security/acl"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/secret"
	"gregor/internal/service/connect/store"
)

// visible returns a configuration of c as the sender of a request may see it. References to config providers
// are never resolved.
//
// Differs from Kafka: passwords are hidden from those who may not change the connector.
func (a *API) visible(ctx context.Context, name string, c store.Connector, config map[string]string) map[string]string {
	config = owner.Strip(config)
	if config[owner.PasswordProperty] != "" {
		config[owner.PasswordProperty] = owner.HiddenPassword
	}
	if g, err := a.grantOf(ctx, acl.Alter); err == nil && g.covers(name) {
		return config
	}

	declared := a.Herder.Runtime.Declared(c.Config)
	_, secrets, _ := secret.Resolve(c.Config, nil, declared, connect.Access{}) // Without providers, it cannot fail.
	return secret.ShownOfTask(config, c.Config, declared, secrets.Hide)
}

func (a *API) mayChangeJava(ctx context.Context) bool {
	g, err := a.grantOf(ctx, acl.Alter)
	return err == nil && g.onCluster
}
