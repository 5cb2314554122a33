// SPDX-License-Identifier: Apache-2.0

//go:build unix

package admin

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func exposedPaths(registry *prometheus.Registry) (names []string) {
	for _, family := range assert.Must(registry.Gather()) {
		for _, metric := range family.GetMetric() {
			names = append(names, filepath.Base(metric.GetLabel()[0].GetValue()))
		}
	}
	return names
}

func TestOpenPathsAreReportedAndKept(t *testing.T) {
	dir := assert.Must(os.MkdirTemp("/tmp", "open-paths")) // Others cannot enter the parent of t.TempDir.
	t.Cleanup(func() { assert.NoError(t, os.RemoveAll(dir)) })
	t.Chdir(dir)
	for _, name := range []string{"data", "store", "links"} {
		assert.NoError(t, os.Mkdir(name, 0o700))
	}
	for _, name := range []string{"keys", "trust", "data/token", "links/a.properties"} {
		assert.NoError(t, os.WriteFile(name, nil, 0o600))
	}
	modes := map[string]os.FileMode{".": 0o755, "store": 0o711, "links": 0o755, "keys": 0o644, "trust": 0o644, "data/token": 0o644}
	for name, mode := range modes {
		assert.NoError(t, os.Chmod(name, mode))
	}

	const paths = "log.dirs=data gregor.tier.url=store gregor.link.sources.dir=links ssl.keystore.location=keys " +
		"ssl.truststore.location=trust sasl.oauthbearer.assertion.file=data/token "
	report := func(settings string) *prometheus.Registry {
		s, registry := assert.Must(config.Load(config.Options{Overrides: strings.Fields(settings)})), prometheus.NewRegistry()
		ReportOpenPaths(func() *config.Settings { return s }, registry, slog.New(slog.DiscardHandler))
		synctest.Wait()
		return registry
	}
	synctest.Test(t, func(t *testing.T) {
		assert.Equal(t, "without security", len(exposedPaths(report(paths))), 0)

		secured := report(paths + "authorizer.class.name=" + config.StandardAuthorizer)
		assert.Equal(t, "secured", exposedPaths(secured), []string{"keys", "store"})
		assert.Equal(t, "mode of the store", assert.Must(os.Stat("store")).Mode().Perm(), os.FileMode(0o711))

		assert.NoError(t, os.Chmod("store", 0o770))
		assert.Equal(t, "after chmod", exposedPaths(secured), []string{"keys"})
	})
}

func TestAHangingCheckOfPathsIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answered := make(chan struct{})
		p := &openPaths{log: slog.New(slog.DiscardHandler), find: func() []string {
			<-answered
			return []string{"/keys"}
		}}
		assert.Equal(t, "while it hangs", p.permissions().Unknown, "one of its file systems does not answer")

		close(answered)
		assert.Equal(t, "afterwards", p.permissions(), activity.Permissions{Secured: true, Open: []string{"/keys"}})
	})
}
