// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/java"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/service/connect/store"
)

// warningsPath is Gregor's own route, since Kafka's responses have no room for warnings.
const warningsPath = "/gregor/connectors/{name}/warnings"

// WarningsPath returns the route for the warnings about a connector's stored configuration.
func WarningsPath(connector string) string { return "/gregor" + connectorPath(connector) + "/warnings" }

// Warnings is the response of that route.
type Warnings struct {
	Warnings []string `json:"warnings"`
}

func (a *API) builtInWarnings(_ context.Context, name string, c store.Connector) any {
	config := herder.WithBehaviour(c.Config, a.Herder.Behaviour(a.Herder.Snapshot(), name))
	warnings := append([]string{}, a.Herder.Runtime.Warnings(config)...)
	if advice := a.shadowAdvice(config); advice != "" {
		warnings = append(warnings, advice)
	}
	return Warnings{warnings}
}

// shadowAdvice returns "" unless the class of a built-in connector is also that of an installed one.
func (a *API) shadowAdvice(config connect.Config) string {
	if a.Java == nil {
		return ""
	}

	for _, installed := range a.Java.Classes() {
		class := plugindir.Class{Name: installed.Class, Type: installed.Type}
		if class.IsConnector() && class.Matches(strings.TrimSpace(config["connector.class"])) {
			return fmt.Sprintf("connector.class selects a built-in connector. For the installed %s, create the connector with %s=%s",
				class.Name, java.RuntimeProperty, java.RuntimeName)
		}
	}
	return ""
}

// namingShadowed adds that advice to the refusal of a configuration, which the installed class may well accept.
func (a *API) namingShadowed(config connect.Config, err error) error {
	if refused, ok := errors.AsType[*herder.Error](err); !ok || refused.Status != http.StatusBadRequest {
		return err
	}
	if advice := a.shadowAdvice(config); advice != "" {
		return fmt.Errorf("%w\n%s", err, advice)
	}
	return err
}
