// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"gregor/internal/cli/command"
	"gregor/internal/cli/schemas"
	"gregor/internal/client"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service"
)

const registryLogin = "basic.auth.user.info"

// addServices sets the addresses of --registry and --connect.
func (l *loginCommand) addServices(p client.Properties) error {
	if len(registryclient.SplitURLs(l.worker)) > 1 {
		return command.Usagef("--connect takes one URL")
	}
	if err := setServiceURLs(p, command.Registry, l.registry); err != nil {
		return err
	}
	return setServiceURLs(p, command.Worker, l.worker)
}

func setServiceURLs(p client.Properties, s command.Service, list string) error {
	if list == "" {
		return nil
	}

	invalid := command.Usagef("--%s: expected http://HOST:PORT or https://HOST:PORT", s.LoginFlag)
	var urls []string
	for _, address := range registryclient.SplitURLs(list) {
		u := command.ParseServiceURL(address)
		if u == nil {
			return invalid
		}
		urls = append(urls, u.String())
	}
	if len(urls) == 0 {
		return invalid
	}
	p[s.Property] = strings.Join(urls, ",")
	return nil
}

// shareLoginWithRegistry saves the cluster's login for the registry of --registry. Without that, the
// commands would send the login only to a registry on the host of a broker.
//
// The password becomes part of the saved URLs. As a property, it would also go to any other registry
// that a command with --profile names.
func (l *loginCommand) shareLoginWithRegistry(p client.Properties) {
	shared := maps.Clone(p)
	schemas.ShareLogin(service.Settings(shared))
	name, password, hasLogin := strings.Cut(shared[registryLogin], ":")
	delete(shared, registryLogin)
	isFromProvider := strings.Contains(name+password, "${") // A URL cannot hold such a reference.

	var urls []string
	isElsewhere := false
	for _, address := range registryclient.SplitURLs(l.registry) {
		u := command.ParseServiceURL(address)
		if u.User != nil || !command.IsProtected(u) {
			return
		}
		isElsewhere = isElsewhere || !command.IsBrokerHost(u, l.Brokers)
		if hasLogin && !isFromProvider && p[registryLogin] == "" {
			u.User = url.UserPassword(name, password)
		}
		urls = append(urls, strings.ReplaceAll(u.String(), ",", "%2C"))
	}
	if isElsewhere {
		maps.Copy(p, shared)
		p[command.Registry.Property] = strings.Join(urls, ",")
	}
}

// reportDroppedServices is for a user who logs in again, for example with a new password, and forgets the flags.
func (l *loginCommand) reportDroppedServices(name string, p client.Properties) {
	before, _ := summarizeProfile(l.Env, name, "") // The profile need not exist.
	report := func(s command.Service, address string) {
		if address != "" && p[s.Property] == "" {
			warn(&l.Connection, fmt.Sprintf("the profile no longer has the %s at %s. To keep it, log in again with --%s.",
				s.Title, address, s.LoginFlag))
		}
	}
	report(command.Registry, before.Registry)
	report(command.Worker, before.Connect)
}

// tryServices only warns, because a service may be stopped, and several clusters may share a registry.
func (l *loginCommand) tryServices(ctx context.Context, name string) {
	env := *l.Quiet().Env
	env.Profile = name // The services get the login that a command without flags would send.
	saved := &schemas.RegistryConnection{Connection: command.Connection{Env: &env}}

	try := func(s command.Service, ask func(context.Context, *schemas.RegistryConnection) (string, error)) {
		ctx, cancel := context.WithTimeout(ctx, command.RequestTimeout)
		defer cancel()

		theirs, err := ask(ctx, saved)
		switch {
		case err != nil:
			warn(&l.Connection, fmt.Sprintf("the address of --%s is saved, but its test has failed: %v", s.LoginFlag, err))
		case theirs == "":
			warn(&l.Connection, fmt.Sprintf("the address of --%s is saved, but no %s names its cluster there", s.LoginFlag, s.Title))
		default:
			if ours := saved.ClusterID(ctx); ours != "" && ours != theirs {
				warn(&l.Connection, fmt.Sprintf("the address of --%s is saved, but that %s belongs to another cluster", s.LoginFlag, s.Title))
			}
		}
	}
	if l.registry != "" {
		try(command.Registry, clusterOfRegistry)
	}
	if l.worker != "" {
		try(command.Worker, clusterOfWorker)
	}
}

func clusterOfRegistry(ctx context.Context, c *schemas.RegistryConnection) (string, error) {
	r, err := c.Client()
	if err != nil {
		return "", err
	}

	var identity command.ServiceIdentity
	err = r.Do(ctx, http.MethodGet, command.Registry.IdentityPath, nil, &identity)
	return identity.Cluster(), err
}

func clusterOfWorker(ctx context.Context, c *schemas.RegistryConnection) (string, error) {
	address, web, err := c.WorkerClient("", "")
	if err != nil {
		return "", err
	}
	defer web.CloseIdleConnections()
	return command.Worker.AskCluster(ctx, web, address, http.Header{})
}

// withoutLogins returns a list of URLs without the users and passwords in them.
func withoutLogins(list string) string {
	var urls []string
	for _, address := range registryclient.SplitURLs(list) {
		if u := command.ParseServiceURL(address); u != nil {
			u.User = nil
			urls = append(urls, u.String())
		}
	}
	return strings.Join(urls, ",")
}
