// SPDX-License-Identifier: Apache-2.0

package java

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/store"
)

// Validation is Kafka's ConfigInfos.
type Validation struct {
	Name       string   `json:"name"`
	ErrorCount int      `json:"error_count"`
	Groups     []string `json:"groups"`
	Configs    []struct {
		Definition json.RawMessage `json:"definition"`
		Value      *validatedValue `json:"value"`
	} `json:"configs"`
}

type validatedValue struct {
	Name        string          `json:"name"`
	Value       *string         `json:"value"`
	Recommended json.RawMessage `json:"recommended_values"`
	Errors      []string        `json:"errors"`
	Visible     bool            `json:"visible"`
}

// Validate lets a child check a configuration with its defaults.
//
// Differs from Kafka, whose response has the values of references.
func (r *Runtime) Validate(ctx context.Context, class string, sent connect.Config) (v Validation, _ error) {
	if err := r.checkSent(sent); err != nil {
		return v, err
	}
	config, claim, err := r.complete(ctx, sent)
	if err != nil {
		return v, err
	}
	secrets := r.secretsOf(sent, settingsOf(claim))

	body, _ := json.Marshal(config) // Strings cannot fail.
	response, err := r.Call(ctx, Request{Method: http.MethodPut, Path: pluginPath(class) + "/validate", Body: body})
	if err != nil {
		return v, secrets.HideError(err)
	}
	if err := decode(response, &v); err != nil {
		return v, err
	}

	for _, c := range v.Configs {
		if c.Value == nil {
			continue
		}
		if raw := config[c.Value.Name]; strings.Contains(raw, "${") {
			c.Value.Value = &raw
		}
		for i, text := range c.Value.Errors {
			c.Value.Errors[i] = r.hide(secrets.Hide(text))
		}
	}
	return v, nil
}

// Definitions returns Kafka's description of the settings of a class.
func (r *Runtime) Definitions(ctx context.Context, class string) (json.RawMessage, error) {
	if len(r.workers().in(store.JavaReady)) == 0 || !r.loadedClasses().has(class) {
		if err := r.awaitCanRun(ctx, []string{class}); err != nil {
			return nil, err
		}
	}
	response, err := r.Call(ctx, Request{Method: http.MethodGet, Path: pluginPath(class)})
	return response.Body, err
}
