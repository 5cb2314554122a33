// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"gregor/internal/service"
	"gregor/internal/service/console/route"
	"gregor/internal/service/httpd"
)

// Start serves the console beside a broker: on the node's HTTP listener, or on gregor.console.listeners.
// It returns nil if the console is off.
func (o Options) Start(ctx context.Context, env *service.Env) (*service.Running, error) {
	enable, err := readEnable(env)
	if err != nil || enable == "false" {
		return nil, err
	}
	env.WarnOfUnknown(properties)
	c, err := New(env, o)
	if err != nil {
		return nil, err
	}
	forced := enable == "true"
	if c.settings.hasListeners {
		return c.listen(ctx, forced)
	}
	if env.Node.HTTPAddr() != "" {
		return c.mount(forced), nil
	}
	if forced {
		return nil, errors.New("gregor.console.enable=true needs gregor.http.listener or gregor.console.listeners")
	}
	return nil, nil
}

// mount serves the console on the node's HTTP listener. If that is not safe, the broker runs without a console,
// and its path says why.
func (c *Console) mount(forced bool) *service.Running {
	address := c.env.Node.Settings().Broker().HTTP.Scheme() + "://" + c.env.Node.HTTPAddr()
	if err := c.checkExposure(address, forced); err != nil {
		c.env.Log.Info("the console is off", "reason", err)
		c.env.Node.Mount(route.BasePath+"/", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "The console is off: "+err.Error(), http.StatusNotFound)
		}))
		return nil
	}
	c.env.Node.Mount(route.BasePath+"/", http.StripPrefix(route.BasePath, c))
	return &service.Running{URLs: []string{address + route.BasePath + "/"}, Stop: func(context.Context) error {
		c.Close()
		return nil
	}}
}

// checkExposure refuses an address that other machines reach without TLS, logins and access control,
// unless the operator insists.
func (c *Console) checkExposure(address string, forced bool) error {
	secured := route.LoginRequired(c.env) && c.env.Node.Settings().Broker().Security.Authorizer
	if route.IsLoopback(address) || (route.IsPrivate(address) && secured) {
		return nil
	}
	if forced {
		c.env.Log.Warn("other machines reach the console, and it lacks TLS, authentication or access control", "address", address)
		return nil
	}
	return fmt.Errorf("other machines reach %s, which needs TLS (gregor.console.listeners=https://HOST:PORT), authentication and an authorizer. "+
		"To serve it regardless, set gregor.console.enable=true", address)
}

func listen(env *service.Env, byDefault string) (*httpd.Server, error) {
	options := httpd.Options{Setting: settingPrefix + "listeners", Default: byDefault, Prefix: settingPrefix, Unguarded: true}
	return httpd.Listen(env, options)
}

func (c *Console) listen(ctx context.Context, forced bool) (*service.Running, error) {
	server, err := listen(c.env, "")
	if err != nil {
		return nil, err
	}
	running := &service.Running{Stop: func(ctx context.Context) error {
		c.Close()
		return server.Close(ctx)
	}}
	for _, address := range server.URLs() {
		if err := c.checkExposure(address, forced); err != nil {
			return nil, errors.Join(err, running.Stop(ctx))
		}
		running.URLs = append(running.URLs, address+route.BasePath+"/")
	}
	c.Certificate = server.Certificate
	mux := http.NewServeMux()
	mux.Handle(route.BasePath+"/", http.StripPrefix(route.BasePath, c))
	mux.Handle("/{$}", http.RedirectHandler(route.BasePath+"/", http.StatusFound))
	server.Serve(mux)
	return running, nil
}
