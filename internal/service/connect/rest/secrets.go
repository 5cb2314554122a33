// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"

	"gregor/connect"
	"gregor/internal/security/acl"
	"gregor/internal/service"
	"gregor/internal/service/connect/secret"
	"gregor/internal/service/connect/store"
)

// visible returns a configuration of c as the sender of a request may see it. References to config providers
// are never resolved.
//
// Differs from Kafka: passwords are hidden from those who may not change connectors.
func (a *API) visible(ctx context.Context, c store.Connector, config map[string]string) map[string]string {
	if may, err := a.Cluster.May(ctx, service.IdentityOf(ctx), acl.Cluster, acl.Alter, acl.ClusterName); may && err == nil {
		return config
	}
	shown, secrets, _ := secret.Resolve(config, nil, a.Herder.Plugin(c).Settings, connect.Access{}) // Without providers, it cannot fail.
	for name, value := range shown {
		shown[name] = secrets.Hide(value)
	}
	return shown
}
