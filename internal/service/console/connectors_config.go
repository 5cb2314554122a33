// SPDX-License-Identifier: Apache-2.0

package console

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/client/admin"
	"gregor/internal/service/connect/secret"
)

type connectorPlugin struct{ Class, Type string }

func listConnectorPlugins(c *call, _ none) (plugins []connectorPlugin, err error) {
	err = c.askConnect(http.MethodGet, "/connector-plugins", nil, &plugins)
	return plugins, err
}

func pluginPath(settings map[string]string) string {
	return "/connector-plugins/" + pathSegment(settings["connector.class"]) + "/config"
}

// withoutPasswords returns the settings of a connector as the page gets them.
func (c *call) withoutPasswords(settings map[string]string) (map[string]string, error) {
	var definitions []struct{ Name, Type string }
	if err := c.askConnect(http.MethodGet, pluginPath(settings), nil, &definitions); err != nil {
		return nil, err
	}
	var known []connect.Setting
	for _, d := range definitions {
		known = append(known, connect.Setting{Name: d.Name, Type: d.Type})
	}
	shown, secrets, err := secret.Resolve(settings, nil, known, connect.Access{})
	for name, value := range shown {
		shown[name] = secrets.Hide(value)
	}
	return shown, err
}

func (c *call) connectorConfig(n connectorName) (stored, shown map[string]string, err error) {
	if err = c.askConnect(http.MethodGet, n.path()+"/config", nil, &stored); err == nil {
		shown, err = c.withoutPasswords(stored)
	}
	return stored, shown, err
}

func readConnectorConfig(c *call, in connectorName) (map[string]string, error) {
	_, shown, err := c.connectorConfig(in)
	return shown, err
}

type connectorForm struct {
	Name   string
	Exists bool
	Config map[string]string
}

// connectorDraft is a validated form whose hidden values are restored.
type connectorDraft struct {
	settings, stored, shown map[string]string
	fields                  []connectorField
}

type connectorField struct {
	Name, Doc, Default            string
	Required, Important, Password bool
	Choices, Errors               []string
}

func (c *call) draftConnector(in connectorForm) (d connectorDraft, err error) {
	if in.Config["connector.class"] == "" {
		return d, invalid("Choose a plugin.")
	}
	if in.Exists {
		if d.stored, d.shown, err = c.connectorConfig(connectorName{in.Name}); err != nil {
			return d, err
		}
	}
	d.settings = maps.Clone(in.Config)
	for name, value := range in.Config {
		if value == d.shown[name] {
			d.settings[name] = d.stored[name]
		} else if strings.Contains(value, "[hidden]") {
			return d, invalid("%s: type the password in place of [hidden].", name)
		}
	}
	d.settings["name"] = in.Name
	d.fields, err = c.connectorFields(d.settings)
	return d, err
}

func (c *call) connectorFields(settings map[string]string) (fields []connectorField, err error) {
	var body struct {
		Configs []struct {
			Definition struct {
				Name, Type, Importance, Documentation string
				Required                              bool
				Default                               string `json:"default_value"`
			}
			Value struct {
				Choices []string `json:"recommended_values"`
				Errors  []string
				Visible bool
			}
		}
	}
	err = c.askConnect(http.MethodPut, pluginPath(settings)+"/validate", settings, &body)
	for _, s := range body.Configs {
		if d, v := s.Definition, s.Value; v.Visible || len(v.Errors) > 0 || settings[d.Name] != "" {
			fields = append(fields, connectorField{d.Name, d.Documentation, d.Default, d.Required, d.Importance == "HIGH", d.Type == "PASSWORD", v.Choices, v.Errors})
		}
	}
	return fields, err
}

func validateConnector(c *call, in connectorForm) ([]connectorField, error) {
	d, err := c.draftConnector(in)
	return d.fields, err
}

func saveConnector(c *call, in connectorForm) (*plan, error) {
	d, err := c.draftConnector(in)
	if err != nil {
		return nil, err
	}
	for _, f := range d.fields {
		if len(f.Errors) > 0 {
			return nil, invalid("%s: %s", f.Name, f.Errors[0])
		}
	}
	if !in.Exists {
		return &plan{Summary: "Creates " + in.Name + " and starts it.", Done: "Created " + in.Name + ".", apply: func() error {
			return c.askConnect(http.MethodPost, "/connectors", map[string]any{"name": in.Name, "config": d.settings}, nil)
		}}, nil
	}
	p := &plan{Summary: "Saves the settings and restarts the tasks.", Columns: []string{"Setting", "Old value", "New value"}, Done: "Saved " + in.Name + "."}
	shown, err := c.withoutPasswords(d.settings)
	for _, name := range admin.SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(d.stored)), maps.Keys(d.settings))) {
		if d.stored[name] != d.settings[name] {
			p.addRow(name, d.shown[name], shown[name])
		}
	}
	p.apply = func() error {
		return c.askConnect(http.MethodPut, connectorName{in.Name}.path()+"/config", d.settings, nil)
	}
	return p, err
}
