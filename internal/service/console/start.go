// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"gregor/internal/service"
	"gregor/internal/service/httpd"
)

const basePath = "/console"

// Start serves the console beside a broker: on the node's HTTP listener, or on gregor.console.listeners.
func (o Options) Start(ctx context.Context, env *service.Env) (*service.Running, error) {
	enable, err := env.Settings.Choice(settingPrefix+"enable", "auto", "true", "false")
	if err != nil || enable == "false" {
		return nil, err
	}
	warnOfUnknownSettings(env)
	c, err := New(env, o)
	if err != nil {
		return nil, err
	}
	if c.settings.Text("listeners") != "" {
		return c.listen(ctx, enable == "true")
	}
	address := "http://" + env.Node.HTTPAddr()
	switch {
	case env.Node.HTTPAddr() == "" && enable == "true":
		return nil, errors.New("gregor.console.enable=true needs gregor.http.listener or gregor.console.listeners")
	case env.Node.HTTPAddr() == "":
		return nil, nil
	}
	if err := c.checkExposure(address, enable == "true"); err != nil {
		env.Log.Info("the console is off", "reason", err)
		env.Node.Mount(basePath+"/", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "The console is off: "+err.Error(), http.StatusNotFound)
		}))
		return nil, nil //nolint:nilerr // the broker runs without a console
	}
	env.Node.Mount(basePath+"/", http.StripPrefix(basePath, c))
	return &service.Running{URLs: []string{address + basePath + "/"}, Stop: func(context.Context) error { c.Close(); return nil }}, nil
}

// checkExposure refuses an address that other machines reach without TLS, logins and access control,
// unless the operator insists.
func (c *Console) checkExposure(address string, forced bool) error {
	if isLoopback(address) || isPrivate(address) && c.loginRequired() && c.env.Node.Settings().Broker().Security.Authorizer {
		return nil
	}
	if forced {
		c.env.Log.Warn("other machines reach the console, and it lacks TLS, logins or access control", "address", address)
		return nil
	}
	return fmt.Errorf("other machines reach %s, which needs TLS (gregor.console.listeners=https://HOST:PORT), logins and an authorizer. "+
		"To serve it regardless, set gregor.console.enable=true", address)
}

func listen(env *service.Env, byDefault string) (*httpd.Server, error) {
	return httpd.Listen(env, httpd.Options{Setting: settingPrefix + "listeners", Default: byDefault, Prefix: settingPrefix, Unguarded: true})
}

func (c *Console) listen(ctx context.Context, forced bool) (*service.Running, error) {
	server, err := listen(c.env, "")
	if err != nil {
		return nil, err
	}
	running := &service.Running{Stop: func(ctx context.Context) error { c.Close(); return server.Close(ctx) }}
	for _, address := range server.URLs() {
		if err := c.checkExposure(address, forced); err != nil {
			return nil, errors.Join(err, running.Stop(ctx))
		}
		running.URLs = append(running.URLs, address+basePath+"/")
	}
	c.certificate = server.Certificate
	mux := http.NewServeMux()
	mux.Handle(basePath+"/", http.StripPrefix(basePath, c))
	mux.Handle("/{$}", http.RedirectHandler(basePath+"/", http.StatusFound))
	server.Serve(mux)
	return running, nil
}
