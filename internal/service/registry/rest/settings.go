// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"strings"

	"gregor/internal/security/acl"
	"gregor/internal/service/registry/subjects"
)

// inherits reports whether a request accepts a setting that the subject does not have itself.
func (c *call) inherits() bool { return c.flag("defaultToGlobal") || c.params["subject"] == "" }

func (c *call) getConfig() (any, error) {
	if c.inherits() {
		return c.state.Config(c.name), nil
	}
	return c.state.OwnConfig(c.name)
}

func (c *call) setConfig() (any, error) {
	var update subjects.ConfigUpdate
	if err := c.decode(&update); err != nil {
		return nil, err
	}
	// An alias redirects the changes of other users to its target.
	if update.Alias != nil && *update.Alias != "" {
		if err := c.authorize(acl.AlterConfigs, subjects.ParseName(*update.Alias, c.name.Context)); err != nil {
			return nil, err
		}
	}
	return c.write(func(s *subjects.State) (any, []subjects.Record, error) {
		records, err := s.SetConfig(c.name, update)
		return update, records, err
	})
}

func (c *call) deleteConfig() (any, error) {
	return c.write(func(s *subjects.State) (any, []subjects.Record, error) { return s.DeleteConfig(c.name) })
}

type modeBody struct {
	Mode string `json:"mode"`
}

func (c *call) getMode() (any, error) {
	if c.inherits() {
		return modeBody{c.state.Mode(c.name)}, nil
	}
	mode, err := c.state.OwnMode(c.name)
	return modeBody{mode}, err
}

func (c *call) setMode() (any, error) {
	var body modeBody
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	body.Mode = strings.ToUpper(body.Mode)
	// An import chooses ids, which all subjects share.
	if body.Mode == "IMPORT" {
		if err := c.authorize(acl.AlterConfigs, subjects.Name{}); err != nil {
			return nil, err
		}
	}
	return c.writeMode(func(s *subjects.State) (any, []subjects.Record, error) {
		records, err := s.SetMode(c.name, body.Mode, c.flag("force"))
		return body, records, err
	})
}

func (c *call) deleteMode() (any, error) {
	return c.writeMode(func(s *subjects.State) (any, []subjects.Record, error) {
		old, records, err := s.DeleteMode(c.name)
		return modeBody{old}, records, err
	})
}

func (c *call) writeMode(decide change) (any, error) {
	if c.FixedMode {
		return nil, subjects.NotPermitted.Errorf("Mode changes are not allowed: mode.mutability is false")
	}
	return c.write(decide)
}
