// SPDX-License-Identifier: Apache-2.0

// Package registry adds the schema registry to an embedded broker or to one in a test.
//
//	b := brokertest.Start(t, brokertest.With(registry.Service()))
//	client, err := sr.NewClient(sr.URLs(b.URL("registry")))
//
// It links no other service. Package broker/services has all of them.
package registry

import (
	"gregor/broker"
	"gregor/internal/service/hosted"
)

// Service returns the schema registry as a value for [broker.Config.Services]. The service implies
// registry.enable=true, and lets the broker check the records of topics that require schemas.
func Service() broker.Services {
	return hosted.List{Services: []hosted.Service{hosted.Registry()}, Implied: []string{"registry.enable=true"}}
}
