// SPDX-License-Identifier: Apache-2.0

package plugindir

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/testing/assert"
)

func newDirectory(t *testing.T, jar string) string {
	dir := t.TempDir()
	for _, folder := range []string{"worker", "plugins/acme"} {
		plugin := Plugin{Path: filepath.Join(dir, folder), Classes: []Class{{Name: "org.acme.QueueConnector", Type: "sink"}}}
		assert.NoError(t, os.MkdirAll(plugin.Path, 0o755))
		assert.NoError(t, os.WriteFile(filepath.Join(plugin.Path, "a.jar"), []byte(jar), 0o644))
		assert.NoError(t, plugin.WriteManifest())
	}
	return dir
}

func TestRead(t *testing.T) {
	t.Setenv(Variable, newDirectory(t, "one"))
	d := assert.Must(Read(Default()))
	assert.NoError(t, d.Verify())
	for name, want := range map[string]string{
		"org.acme.QueueConnector": "acme", "QueueConnector": "acme", "Queue": "acme", "org.Queue": "",
	} {
		plugin, _, _ := d.Find(name)
		assert.Equal(t, "the plug-in of "+name, plugin.Name, want)
	}

	for jar, want := range map[string]bool{"one": true, "two": false} {
		assert.Equal(t, "an equal sum with the jar "+jar, assert.Must(Read(newDirectory(t, jar))).Sum() == d.Sum(), want)
	}
	assert.Equal(t, "plug-ins of a missing directory", len(assert.Must(Read(filepath.Join(d.Path, "none"))).Plugins), 0)
}

func TestDamageIsNamed(t *testing.T) {
	write := func(path string) error { return os.WriteFile(path, []byte("{}"), 0o644) }
	for _, c := range []struct {
		do         func(string) error
		path, want string
	}{
		{write, "plugins/.DS_Store", ""},
		{write, "plugins/acme/a.jar", "error: a.jar was changed"},
		{write, "plugins/acme/b.jar", "error: b.jar was added"},
		{os.Remove, "worker/a.jar", "error: a.jar was removed"},
		{write, "plugins/acme/" + manifestFile, "error: is damaged"},
		{write, "plugins/copied.jar", "error: add it with gregor connect install"},
		{os.RemoveAll, "worker", "error: installs Kafka's worker again"},
	} {
		dir := newDirectory(t, "one")
		assert.NoError(t, c.do(filepath.Join(dir, c.path)))
		d, err := Read(dir)
		if err == nil {
			err = d.Verify()
		}
		assert.Result(t, c.path, "", err, c.want)
	}
}

func TestShortNameOf(t *testing.T) {
	for class, want := range map[string]string{"io.debezium.connector.mysql.MySqlConnector": "debezium-mysql", "MongoSink": "mongodb", "": ""} {
		name, _ := ShortNameOf(class)
		assert.Equal(t, class, name, want)
	}
}
