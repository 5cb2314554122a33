// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"errors"
	"net/http"
	"strings"

	"gregor/internal/diagnose"
	"gregor/internal/schema/registryclient"
	"gregor/internal/security/acl"
	"gregor/internal/service"
	"gregor/internal/service/console/route"
	"gregor/internal/service/httpd"
)

// Registry is the schema registry of the console's own server, or else the one at URLs.
type Registry struct{ URLs []string }

// Client returns nil if the console has no registry.
func (r Registry) Client(env *service.Env, who service.Identity) (*registryclient.Client, error) {
	if address, inMemory, ok := env.Sibling("registry", who); ok {
		return registryclient.New(registryclient.Config{URLs: []string{address}, HTTP: inMemory})
	}
	if len(r.URLs) > 0 {
		return registryclient.New(registryclient.Config{URLs: r.URLs})
	}
	return nil, nil
}

// ask sends a request. Outside of a plan's Apply it can only read, look up a schema, and test compatibility.
func (r Registry) ask(c *route.Call, method, path string, in, out any) error {
	needed := acl.Describe
	looksUp := method == http.MethodPost && strings.HasPrefix(path, "/subjects/") && strings.Count(path, "/") == 2
	if method != http.MethodGet && !looksUp && !strings.HasPrefix(path, "/compatibility/") {
		needed = acl.Alter
		if !c.Applying() {
			return route.ErrViewOnly
		}
	}
	cl, err := r.Client(c.Env, c.Identity)
	if err != nil {
		return err
	}
	if cl == nil {
		return &route.Failure{
			Status:  http.StatusNotImplemented,
			Message: "The schema registry does not run here. Start it, or set gregor.console.registry.url.",
			Command: diagnose.Command("server --with registry"),
		}
	}
	// A registry elsewhere does not know the caller, so the console checks a right in its place.
	if _, _, knowsCaller := c.Env.Sibling("registry", c.Identity); !knowsCaller {
		if err := c.Require(acl.Cluster, needed, acl.ClusterName); err != nil {
			return err
		}
	}
	err = cl.Do(c.Ctx, method, path, in, out)
	if e, ok := errors.AsType[*registryclient.Error](err); ok {
		return route.ServiceError(httpd.Errorf(e.Status, "%s", e.Message))
	}
	return err
}
