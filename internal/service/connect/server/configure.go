// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/service"
	"gregor/internal/service/httpd"
)

// configure checks a worker's settings, and returns them with the defaults.
func configure(env *service.Env) (connect.Config, error) {
	if err := replaceExtensions(env); err != nil {
		return nil, err
	}
	table := workerSettings()
	warnAboutSettings(env, table)
	return connect.Plugin{Settings: table, Validate: checkCombinations}.Configure(env.Settings)
}

// replaceExtensions keeps a worker's file that protected the REST API in Java from leaving it open here.
func replaceExtensions(env *service.Env) error {
	if env.Settings.Text("gregor.login") != "" {
		return nil
	}
	for _, class := range env.Settings.List("rest.extension.classes") {
		if !strings.HasSuffix(class, "BasicAuthSecurityRestExtension") {
			return fmt.Errorf("%s: the Java class %s cannot be loaded, and it may be what protects the REST API. Remove it, or decide with %s",
				env.SettingName("rest.extension.classes"), class, env.SettingName("gregor.login"))
		}
		env.Settings["gregor.login"] = "required"
		env.Log.Warn("configuration", "warning", "BasicAuthSecurityRestExtension: clients authenticate with users of the cluster, not those of a JAAS file")
	}
	return nil
}

func checkCombinations(c connect.Config) error {
	topics := map[string]bool{
		c.String("config.storage.topic"): true, c.String("offset.storage.topic"): true, c.String("status.storage.topic"): true,
	}
	switch {
	case len(topics) < 3:
		return errors.New("config.storage.topic, offset.storage.topic and status.storage.topic must be three different topics")
	case c.Int("heartbeat.interval.ms") >= c.Int("session.timeout.ms"):
		return errors.New("heartbeat.interval.ms must be lower than session.timeout.ms")
	case !slices.Contains(c.List("inter.worker.verification.algorithms"), c.String("inter.worker.signature.algorithm")):
		return errors.New("inter.worker.verification.algorithms must include inter.worker.signature.algorithm")
	}
	return nil
}

func warnAboutSettings(env *service.Env, table []connect.Setting) {
	var known service.Properties
	for _, s := range table {
		known = append(known, config.Property{Name: s.Name})
		if value := env.Settings.Text(s.Name); s.Ignored && value != "" {
			env.Log.Info("configuration", "note", env.SettingName(s.Name)+" has no effect here")
		} else if config.Quoted(value) {
			env.Log.Warn("configuration", "warning", "the quotes around "+env.SettingName(s.Name)+" are part of its value")
		}
	}
	for name := range env.Settings {
		if client.IsProperty(name) {
			known = append(known, config.Property{Name: name})
		}
	}
	env.WarnOfUnknown(known, httpd.Properties)
	if env.Settings.Text("rest.advertised.host.name") != "" && env.Settings.Text("listeners") == "" {
		env.Log.Warn("configuration", "warning", "other machines cannot reach "+DefaultURL+"; set "+env.SettingName("listeners"))
	}
}
