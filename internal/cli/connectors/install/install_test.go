// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"gregor/internal/service/connect/plugindir"
	"gregor/internal/testing/assert"
)

// machine has a repository in a directory, with a worker of one jar and the short name mongodb of two.
type machine struct {
	*testing.T
	Installer
	lists fstest.MapFS
	found []Scanned // is what every scan finds
}

type noProgress struct{ io.Writer }

func (noProgress) Close() error { return nil }

func scanned(name, kind, exception string) Scanned {
	return Scanned{Class: plugindir.Class{Name: name, Type: kind, Version: "7"}, Service: "a.Base", Error: exception, Exception: exception}
}

func newMachine(t *testing.T) *machine {
	m := &machine{T: t, lists: fstest.MapFS{}, found: []Scanned{scanned("a.Source", "source", "")}}
	m.Installer = Installer{
		Dir: filepath.Join(t.TempDir(), "java"), Repository: Repository{dir: t.TempDir()}, Lists: m.lists, Log: io.Discard,
		Scan:     func(context.Context, string, string) ([]Scanned, error) { return m.found, nil },
		Progress: func(string, int64) io.WriteCloser { return noProgress{io.Discard} },
	}
	m.list("worker", "runtime.jar")
	m.list("mongodb", "first.jar", "second.jar")
	return m
}

func sumOf(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

func (m *machine) list(name string, jars ...string) {
	text := "1.0\r\nMIT\r\n"
	for _, file := range jars {
		content := zipOf(entry{name: file + ".class"})
		m.write("g/"+file, content)
		text += fmt.Sprintf("%s %d g/%s\r\n", sumOf(content), len(content), file)
	}
	m.lists[name+".txt"] = &fstest.MapFile{Data: []byte(text)}
}

// write puts a file into the repository, where it also serves as a local one.
func (m *machine) write(name, content string) string {
	path := filepath.Join(m.Repository.dir, name)
	assert.NoError(m.T, os.MkdirAll(filepath.Dir(path), 0o755))
	assert.NoError(m.T, os.WriteFile(path, []byte(content), 0o644))
	return path
}

func (m *machine) read() plugindir.Directory {
	m.Helper()
	directory, err := plugindir.Read(m.Dir)
	assert.NoError(m.T, err)
	assert.NoError(m.T, directory.Verify())
	return directory
}

func (m *machine) install(request Request) Result {
	m.Helper()
	result, err := m.Install(m.Context(), request)
	assert.NoError(m.T, err)
	m.read()
	return result
}

// refuses also checks that nothing has changed.
func (m *machine) refuses(request Request, want string) {
	m.Helper()
	before := m.read().Sum()
	_, err := m.Install(m.Context(), request)
	assert.Result(m.T, request.Source, "", err, "error: "+want)
	assert.Equal(m.T, "the directory after a refusal", m.read().Sum(), before)
	assert.Equal(m.T, "staged files", firstMatch(os.DirFS(m.Dir), stagingFolder), "")
}

func files(p plugindir.Plugin) string { return strings.Join(slices.Sorted(maps.Keys(p.Files)), " ") }

var mongodb = Request{Source: "mongodb"}

func TestLifeOfAShortName(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	first := m.install(mongodb)
	assert.Equal(t, "files", files(first.Plugin), "first.jar gregor-services.jar second.jar")
	assert.Equal(t, "version and licence", first.Plugin.Version+" "+first.Plugin.License, "1.0 MIT")
	assert.Equal(t, "the sum on another machine", newMachine(t).install(mongodb).Plugin.Sum, first.Plugin.Sum)

	offline := *m
	offline.Repository = Repository{dir: t.TempDir()}
	assert.Equal(t, "changed by a repetition", offline.install(mongodb).Changed, false)

	for _, file := range []string{"plugins/mongodb/first.jar", "worker/runtime.jar"} {
		assert.NoError(t, os.Truncate(filepath.Join(m.Dir, file), 5))
		assert.Equal(t, "changed by the repair of "+file, m.install(mongodb).Changed, true)
	}

	m.list("worker", "newer.jar")
	assert.Equal(t, "the worker of a newer Gregor", files(m.install(mongodb).Worker), "newer.jar")

	assert.Result(t, "a path as name", "", Uninstall(m.Dir, "../worker"), "error: has no plug-in")
	assert.NoError(t, Uninstall(m.Dir, "mongodb"))
	assert.Equal(t, "what stays", firstMatch(os.DirFS(m.Dir), "*/*"), "")
}

func TestCoordinates(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	const path = "org/acme/sink/1.2/sink-1.2-plugin.tar.gz"
	request := Request{Source: "org.acme:sink:1.2:tar.gz:plugin"}
	m.refuses(request, "has no file "+path)

	archive := gzipOf(tarOf(entry{name: "sink/a.jar", content: jar}))
	m.write(path, archive)
	m.refuses(request, "Give one with --sha256")
	m.write(path+".sha1", strings.Repeat("0", 40))
	m.refuses(request, "its checksum is")
	m.install(Request{Source: request.Source, SHA256: strings.ToUpper(sumOf(archive))})

	m.write(path+".sha1", fmt.Sprintf("%x  sink.tar.gz\n", sha1.Sum([]byte(archive))))
	m.refuses(Request{Source: request.Source, SHA256: sumOf("other")}, "its checksum is "+sumOf(archive))
	request.Libraries = []string{m.write("driver.jar", jar)}
	plugin := m.install(request).Plugin
	assert.Equal(t, "the plug-in", plugin.Name+" "+plugin.Version+" "+files(plugin), "sink 1.2 driver.jar gregor-services.jar sink/a.jar")
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.install(mongodb)
	file := m.write("a.jar", jar)
	for want, request := range map[string]Request{
		"Give one of avro, debezium-mariadb":        {Source: "debezium"},
		"Run gregor connect install debezium-mysql": {Source: "MySqlConnector"},
		"expected GROUP:ARTIFACT:VERSION":           {Source: "org.acme:..:1"},
		"Download the archive":                      {Source: "https://acme.example/a.zip"},
		"64 hexadecimal digits":                     {Source: file, SHA256: "abc"},
		"those of a short name are built in":        {Source: "mongodb", SHA256: sumOf(jar)},
		"its checksum is " + sumOf(jar):             {Source: file, SHA256: sumOf("")},
		"is no name for a plug-in":                  {Source: file, Name: "../worker"},
		"Add --name mongodb to replace it":          {Source: file},
		"an unpacked Apache Kafka 4.x":              {Source: file, KafkaHome: t.TempDir()},
		"Name the connector's own folder":           {Source: filepath.Dir(m.Dir)},
	} {
		m.refuses(request, want)
	}

	release := assert.Must(lock(m.Dir))
	defer release()
	assert.Result(t, "two commands at once", "", Uninstall(m.Dir, "mongodb"), "error: another gregor connect install")
}

func TestClassesThatDoNotLoad(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	request := Request{Source: m.write("a.jar", jar)}
	m.found = append(m.found, scanned("a.Optional", "converter", "NoClassDefFoundError"))
	result := m.install(request)
	assert.Equal(t, "classes and warnings", [2]int{len(result.Plugin.Classes), len(result.Warnings)}, [2]int{1, 1})

	for want, found := range map[string][]Scanned{
		"it has no connector":   nil,
		"add them with --add":   {scanned("a.Source", "source", "ClassNotFoundException"), scanned("a.Mask", "transformation", "")},
		"It needs a newer Java": {scanned("a.Mask", "transformation", "UnsupportedClassVersionError")},
	} {
		m.found = found
		m.refuses(request, want)
	}
}

func TestTheUsersKafkaStaysTheWorker(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.write("libs/connect-runtime-4.1.0.jar", jar)
	m.write("libs/connect-file-4.1.0.jar", jar)
	m.install(Request{Source: "mongodb", KafkaHome: m.Repository.dir})

	worker := m.install(mongodb).Worker
	assert.Equal(t, "the worker", worker.Version+" "+files(worker), "4.1.0 connect-runtime-4.1.0.jar")
}

func TestEveryShortNameHasAListWithoutKafka(t *testing.T) {
	for _, short := range plugindir.ShortNames() {
		list, err := ReadList(Embedded(), short.Name)
		assert.NoError(t, err)
		for _, jar := range list.jars {
			if !isSum(jar.sum, sha256.Size) || jar.size <= 0 || strings.HasPrefix(jar.path, "org/apache/kafka/") {
				t.Errorf("%s has %+v, want a sum, a size and no jar of Kafka", short.Name, jar)
			}
		}
	}
}
