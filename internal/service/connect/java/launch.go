// SPDX-License-Identifier: Apache-2.0

package java

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/internal/base/memory"
	"gregor/internal/config"
	"gregor/internal/service/connect/java/child"
	"gregor/internal/service/connect/plugindir"
	"gregor/internal/service/connect/store"
)

// launch is all that a child is started from. A child is replaced when it changes.
type launch struct {
	dir        plugindir.Directory
	properties connect.Config
	values     connect.Config // see clientValues
	authority  store.JavaAuthority
	missing    missing // It changes with the connectors, and so does not replace a child.
}

func (l launch) equal(other launch) bool {
	return l.dir.Sum() == other.dir.Sum() && maps.Equal(l.properties, other.properties) &&
		slices.Equal(l.authority.Certificate, other.authority.Certificate)
}

func (l launch) valueNames() []string { return slices.Sorted(maps.Keys(l.values)) }

// planLaunch reads only small files. It returns the directory also with an error.
func (r *Runtime) planLaunch() (l launch, err error) {
	shared := r.herder.Snapshot().Java
	l.authority = shared.Authority
	if l.dir, err = r.installed(); err != nil {
		return l, err
	}

	installed := classesOf(pluginsOf(l.dir))
	l.missing = installed.missingFor(shared.Claims)
	if l.missing != nil && (len(l.dir.Plugins) == 0 || r.workers()[1:].hasBetterThan(l.missing, shared.Claims)) {
		return l, unfitError{l.missing.err()}
	}
	if len(l.dir.Plugins) == 0 {
		return l, unfitError{errNoPlugins}
	}
	if err := r.checkAllowed(); err != nil {
		return l, unfitError{err}
	}

	login, err := r.login()
	if err != nil {
		return l, err
	}
	l.values = clientValues(login, r.options.RegistryURL)

	if l.properties, err = workerProperties(r.settings, login); err != nil {
		return l, err
	}
	if err := nameProviders(l.properties, l.dir); err != nil {
		return l, unfitError{err}
	}
	if err := r.translateConverters(l.properties, installed); err != nil {
		return l, unfitError{fmt.Errorf("the worker's %w, or name another after %s", err, workerPrefix)}
	}
	defaults{config: l.properties, values: l.valueNames()}.addRegistry()
	return l, nil
}

// unfitError also stops a child that runs. Other errors, such as a file that is being edited, only prevent a start.
type unfitError struct{ error }

func (e unfitError) Unwrap() error { return e.error }

// hosts returns where other workers reach the child, and where this one does.
func (r *Runtime) hosts() (advertised, local string) {
	advertised, _, _ = net.SplitHostPort(r.herder.WorkerID)
	if net.ParseIP(r.options.Interface).IsUnspecified() {
		return advertised, "127.0.0.1"
	}
	return advertised, r.options.Interface
}

// choosePort finds a port that is free now. If another program takes it first, the child fails and gets a new one.
func (r *Runtime) choosePort(ctx context.Context) (string, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(r.options.Interface, r.settings.String(portSetting)))
	if err != nil {
		return "", fmt.Errorf("%w. Choose another %s", err, portSetting)
	}
	defer l.Close()

	_, port, err := net.SplitHostPort(l.Addr().String())
	return port, err
}

// prepare writes the child's files into dir, and returns the arguments of Java.
func (r *Runtime) prepare(l launch, dir, port string) ([]string, error) {
	advertised, local := r.hosts()
	identity, err := child.Issue(l.authority.Certificate, l.authority.Key, advertised, local)
	if err != nil {
		return nil, fmt.Errorf("making a certificate for the Java worker: %w", err)
	}
	keys, trust, err := identity.Stores()
	if err != nil {
		return nil, err
	}

	p := l.properties.With("plugin.path", l.dir.PluginPath())
	p["listeners"] = "https://" + net.JoinHostPort(r.options.Interface, port)
	p["rest.advertised.listener"] = "https"
	p["rest.advertised.host.name"] = strings.TrimSuffix(net.JoinHostPort(advertised, ""), ":")
	p["listeners.https.ssl.client.auth"] = "required"
	p["listeners.https.ssl.key.password"] = child.StorePassword
	for _, name := range []string{"keystore", "truststore"} {
		prefix := "listeners.https.ssl." + name
		p[prefix+".location"] = filepath.Join(dir, name)
		p[prefix+".type"] = "PKCS12"
		p[prefix+".password"] = child.StorePassword
	}

	files := map[string][]byte{"keystore": keys, "truststore": trust, "log4j2.properties": config.FormatProperties(child.LogSettings())}
	if err := r.reportProviders(p, standInFor(l.dir.Worker), dir, files); err != nil {
		return nil, err
	}
	files["worker.properties"] = config.FormatProperties(p)
	if err := child.WriteFiles(dir, files); err != nil {
		return nil, fmt.Errorf("cannot write the Java worker's files: %w. Name another directory in gregor.connect.spool.dir", err)
	}

	own := []string{
		heapOption(memory.Process()), "-XX:+ExitOnOutOfMemoryError", "-Djava.awt.headless=true", "-Dfile.encoding=UTF-8",
		"-Djava.io.tmpdir=" + cmp.Or(r.settings.String("gregor.connect.spool.dir"), os.TempDir()),
		"-Dlog4j2.configurationFile=" + filepath.Join(dir, "log4j2.properties"),
	}
	program := []string{"-cp", l.dir.ClassPath(), "org.apache.kafka.connect.cli.ConnectDistributed", filepath.Join(dir, "worker.properties")}
	return slices.Concat(own, strings.Fields(r.settings.String(optionsSetting)), program), nil
}
