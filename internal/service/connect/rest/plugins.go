// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/java"
	"gregor/internal/service/connect/owner"
	"gregor/internal/service/connect/task"
)

// definition is Kafka's ConfigKeyInfo.
type definition struct {
	Name          string   `json:"name"`
	Type          string   `json:"type"`
	Required      bool     `json:"required"`
	Default       *string  `json:"default_value"`
	Importance    string   `json:"importance"`
	Documentation string   `json:"documentation"`
	Group         *string  `json:"group"`
	Order         int      `json:"order_in_group"`
	Width         string   `json:"width"`
	DisplayName   string   `json:"display_name"`
	Dependents    []string `json:"dependents"`
}

// validatedValue is Kafka's ConfigValueInfo.
type validatedValue struct {
	Name        string   `json:"name"`
	Value       *string  `json:"value"`
	Recommended []string `json:"recommended_values"`
	Errors      []string `json:"errors"`
	Visible     bool     `json:"visible"`
}

// define describes a setting, and counts it in its group.
func define(s connect.Setting, groupSizes map[string]int) definition {
	d := definition{
		Name: s.Name, Type: cmp.Or(s.Type, connect.SettingString), Required: s.Required, Importance: cmp.Or(s.Importance, "MEDIUM"),
		Documentation: s.Doc, Order: -1, Width: "NONE", DisplayName: s.Name, Dependents: []string{},
	}
	if s.Required {
		d.Importance = cmp.Or(s.Importance, "HIGH")
	}
	if s.Ignored {
		d.Importance = "LOW"
		d.Documentation = strings.TrimSpace("Accepted without effect. " + s.Doc)
	}
	if s.Default != "" {
		d.Default = &s.Default
	}
	if s.Group != "" {
		groupSizes[s.Group]++
		d.Group, d.Order = &s.Group, groupSizes[s.Group]
	}
	return d
}

func (a *API) listPlugins(_ context.Context, r request) (response, error) {
	plugins, all := []map[string]string{}, !r.flag("connectorsOnly", true)
	for _, p := range a.plugins() {
		if all || p.Type == "source" || p.Type == "sink" {
			plugins = append(plugins, map[string]string{"class": p.Class, "type": p.Type, "version": p.Version})
		}
	}
	return ok(plugins)
}

// plugins returns the built-in ones, and then those of Java.
func (a *API) plugins() []task.PluginInfo {
	all := a.Herder.Runtime.Plugins()
	if a.Java == nil {
		return all
	}
	for _, c := range a.Java.Classes() {
		all = append(all, task.PluginInfo{Class: c.Class, Type: c.Type, Version: c.Version})
	}
	return all
}

func (a *API) pluginSettings(ctx context.Context, r request) (response, error) {
	forJava, err := a.isForJava(ctx, connect.Config{
		"connector.class": r.PathValue("plugin"), java.RuntimeProperty: r.URL.Query().Get("runtime"),
	})
	if err != nil {
		return response{}, err
	}
	if forJava {
		definitions, err := a.Java.Definitions(ctx, r.PathValue("plugin"))
		return response{status: http.StatusOK, body: definitions}, err
	}

	p, found := a.Herder.Runtime.Find(r.PathValue("plugin"))
	if !found {
		return refuse(http.StatusNotFound, "Unknown plugin %s.", r.PathValue("plugin"))
	}
	definitions, groupSizes := []definition{}, map[string]int{}
	for _, s := range p.Settings {
		definitions = append(definitions, define(s, groupSizes))
	}
	return ok(definitions)
}

func (a *API) validate(ctx context.Context, r request) (response, error) {
	config, _, err := r.config()
	if err != nil {
		return response{}, err
	}
	inPath := r.PathValue("plugin")
	config["connector.class"] = cmp.Or(config["connector.class"], inPath)

	forJava, err := a.isForJava(ctx, config)
	if err != nil {
		return response{}, err
	}
	if forJava {
		return a.validateJava(ctx, r, config)
	}

	// The name decides which files the config providers of an owner's connector may read.
	if name := config["name"]; name != "" {
		if err := r.grant.require(name); err != nil {
			return response{}, err
		}
	}
	s := a.Herder.Snapshot()
	owned := r.grant.owner().Assign(owner.Strip(config), s.Connectors[config["name"]].Config)
	v, err := a.Herder.Runtime.Validate(herder.WithBehaviour(owned, a.Herder.Behaviour(s, config["name"])))
	if err != nil {
		return refuse(http.StatusBadRequest, "%v", err)
	}
	if !a.samePlugin(inPath, config["connector.class"]) {
		return refuse(http.StatusBadRequest, "Included connector type %s does not match request type %s", config["connector.class"], inPath)
	}
	return ok(validationBody(v))
}

// samePlugin allows for the several classes that one plugin answers to.
func (a *API) samePlugin(class, other string) bool {
	p, _ := a.Herder.Runtime.Find(class)
	q, _ := a.Herder.Runtime.Find(strings.TrimSpace(other))
	return p.Class == q.Class || (p.Doc != "" && p.Doc == q.Doc && p.Type == q.Type)
}

func validationBody(v task.Validation) map[string]any {
	groups, groupSizes, configs := []string{}, map[string]int{}, []map[string]any{}
	for _, value := range v.Values {
		s := value.Setting
		if s.Group != "" && !slices.Contains(groups, s.Group) {
			groups = append(groups, s.Group)
		}
		configs = append(configs, map[string]any{
			"definition": define(s, groupSizes),
			"value": validatedValue{
				Name: s.Name, Value: value.Value, Recommended: append([]string{}, value.Recommended...),
				Errors: append([]string{}, value.Errors...), Visible: !s.Ignored,
			},
		})
	}
	// Differs from Kafka, which is silent about unknown properties. They are no errors.
	for _, name := range v.Unknown {
		configs = append(configs, map[string]any{
			"definition": define(connect.Setting{Name: name, Importance: "LOW", Doc: "Not known here, and ignored."}, groupSizes),
			"value":      validatedValue{Name: name, Recommended: []string{}, Errors: []string{}},
		})
	}
	return map[string]any{"name": v.Class, "error_count": len(v.Errors()), "groups": groups, "configs": configs}
}
