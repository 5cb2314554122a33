// SPDX-License-Identifier: Apache-2.0

package java

import (
	"testing"

	"gregor/connect"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/testing/assert"
)

func TestTheChildGetsTheClassOfItsProvider(t *testing.T) {
	dir := plugindir.Directory{Plugins: []plugindir.Plugin{{Classes: []plugindir.Class{
		{Name: "acme.Vault", Type: plugindir.ProviderType}, {Name: "acme.Sink", Type: "sink"},
	}}}}
	for class, want := range map[string]string{
		"acme.Vault": "acme.Vault", "Vault": "acme.Vault", "FileConfigProvider": providersPackage + "FileConfigProvider",
		"acme.Safe": "error: config.providers.v.class is acme.Safe, which is no config provider", "acme.Sink": "error: no config provider",
	} {
		p := assert.Must(workerProperties(connect.Config{"config.providers": "v", "config.providers.v.class": class}, nil))
		err := nameProviders(p, dir)
		assert.Result(t, class, p["config.providers.v.class"], err, want)
	}
}

func TestOwnClientsDoWithoutAnInstalledProvider(t *testing.T) {
	worker := connect.Config{
		"config.providers": "v,env", "config.providers.v.class": "acme.Vault", "config.providers.env.class": envProvider,
	}
	for value, want := range map[string]string{"${env:PIN}": "env", "${v:a:b}": "v,env"} {
		got := WithoutInstalledProviders(worker.With("ssl.key.password", value))
		assert.Equal(t, "the providers for "+value, got["config.providers"], want)
	}
}
