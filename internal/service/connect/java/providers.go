// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/service/connect/plugindir"
)

// This file handles the config providers of plug-ins, which only the child can run.

const providersSetting = "config.providers"

func providerClassSetting(provider string) string {
	return providersSetting + "." + provider + ".class"
}

// isBuiltInProvider disregards the package, as Gregor's own resolution does.
func isBuiltInProvider(class string) bool {
	return slices.Contains([]string{envProvider, "FileConfigProvider", "DirectoryConfigProvider"}, simpleName(class))
}

// nameProviders gives the child's providers their full names, and refuses one with which Java would end at each start.
// Leaving that one out is no remedy, because connectors would take its references for the values.
func nameProviders(properties connect.Config, dir plugindir.Directory) error {
	for _, provider := range properties.List(providersSetting) {
		setting := providerClassSetting(provider)
		name := properties.String(setting)
		if _, class, found := dir.Find(name); found && class.Type == plugindir.ProviderType {
			properties[setting] = class.Name
			continue
		}

		mayBeInWorker := strings.HasPrefix(name, providersPackage) || dir.Worker.Source == plugindir.KafkaHomeSource
		if name != "" && !mayBeInWorker {
			return fmt.Errorf("%s is %.200s, which is no config provider of an installed plug-in. Run %s, or remove %s from %s",
				setting, name, installCommand(name), provider, providersSetting)
		}
	}
	return nil
}

// WithoutInstalledProviders returns a worker's properties as its own clients need them. It leaves a provider that is
// not built in listed if a property refers to it, so that the resolution fails instead of passing the reference on.
func WithoutInstalledProviders(worker connect.Config) connect.Config {
	used := map[string]bool{}
	for _, value := range worker {
		for _, reference := range config.References(value) {
			used[reference.Provider] = true
		}
	}

	listed := worker.List(providersSetting)
	own := slices.DeleteFunc(slices.Clone(listed), func(provider string) bool {
		class := worker.String(providerClassSetting(provider))
		return class != "" && class != config.FetchedProvider && !isBuiltInProvider(class) && !used[provider]
	})
	if len(own) == len(listed) {
		return maps.Clone(worker)
	}
	return worker.With(providersSetting, strings.Join(own, ","))
}
