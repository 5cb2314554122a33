// SPDX-License-Identifier: Apache-2.0

package task

import (
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/secret"
)

// FrameworkSettings returns the settings that a connector of any class and direction may have.
func FrameworkSettings() []connect.Setting {
	return slices.Concat(CommonSettings(true), CommonSettings(false), []connect.Setting{{Name: owner.Property}, {Name: "task.class"}})
}

// Declared returns the settings that decide which properties of a configuration are secrets. It creates no plugin.
func (rt *Runtime) Declared(c connect.Config) []connect.Setting {
	named := secret.Declare(c, func(class string) []connect.Setting {
		p, _ := rt.Find(class)
		return p.Settings
	})
	return slices.Concat(FrameworkSettings(), rt.converterSettings(c), named)
}
