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
		Dir: filepath.Join(t.TempDir(), "java"), Repositories: []Repository{{dir: t.TempDir()}}, Lists: m.lists, Log: io.Discard,
		Scan:      func(context.Context, string, string) ([]Scanned, error) { return m.found, nil },
		Progress:  func(string, int64) io.WriteCloser { return noProgress{io.Discard} },
		CheckLoss: func(context.Context, plugindir.Directory, plugindir.Directory) error { return nil },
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
	path := filepath.Join(m.Repositories[0].dir, name)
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
	offline.Repositories = []Repository{{dir: t.TempDir()}}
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
		"Give one of avro, debezium-mariadb":         {Source: "debezium"},
		"Run gregor connect install debezium-mysql":  {Source: "MySqlConnector"},
		"expected GROUP:ARTIFACT:VERSION":            {Source: "org.acme:..:1"},
		"Download the archive":                       {Source: "https://acme.example/a.zip"},
		"64 hexadecimal digits":                      {Source: file, SHA256: "abc"},
		"the checksums for short names are built in": {Source: "mongodb", SHA256: sumOf(jar)},
		"its checksum is " + sumOf(jar):              {Source: file, SHA256: sumOf("")},
		"is not a valid name for a plug-in":          {Source: file, Name: "../worker"},
		"Add --name mongodb to replace it":           {Source: file},
		"an unpacked Apache Kafka 4.x":               {Source: file, KafkaHome: t.TempDir()},
		"Name the connector's own folder":            {Source: filepath.Dir(m.Dir)},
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
	m.install(Request{Source: "mongodb", KafkaHome: m.Repositories[0].dir})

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

func TestAnUpgradeThatDropsAClassIsCheckedFirst(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.found = append(m.found, scanned("a.Mask", "transformation", ""))
	m.install(Request{Source: m.write("a-1.0.jar", jar)})

	allow := m.CheckLoss
	m.CheckLoss = func(_ context.Context, before, after plugindir.Directory) error {
		_, _, had := before.Find("a.Mask")
		_, _, has := after.Find("a.Mask")
		return fmt.Errorf("had %t, has %t", had, has)
	}
	m.install(Request{Source: m.write("a-1.1.jar", jar)})

	m.found = m.found[:1]
	upgrade := Request{Source: m.write("a-1.2.jar", jar)}
	m.refuses(upgrade, "installed from a-1.1.jar: had true, has false")

	m.CheckLoss = allow
	warnings := strings.Join(m.install(upgrade).Warnings, "\n")
	assert.Equal(t, "the class is named in "+warnings, strings.HasSuffix(warnings, "they are gone: a.Mask"), true)
}

func TestSeveralPluginsAreNotMerged(t *testing.T) {
	t.Parallel()
	const several = "error: it holds several plug-ins"
	for files, want := range map[string]string{
		"a/lib/x.jar=One a/manifest.json b/lib/y.jar=Util b/manifest.json": several + " (a, b)",
		"a/x.jar=One a/util.jar=Util b/y.jar=Mask driver.jar=Util":         several + " (a, b)",
		"share/java/a/x.jar=One share/java/b/x.jar=One":                    several + " (a, b)",
		"a/x.jar=One y.jar=Two":                                            several + " (a, y.jar)",
		"x.jar=One,Util y.jar=Two,Util":                                    several + " (x.jar, y.jar)",
		"x.jar=One y.jar=Two":                                              "",
		"x.jar=One y.jar=Two util.jar=Util":                                "",
		"x.jar=One y.jar=Mask":                                             "",
		"x.jar=One lib/y.jar=Mask":                                         "",
		"a/x.jar=One drivers/y.jar=Util":                                   "",
		"a/manifest.json a/core/x.jar=One a/more/y.jar=Two":                "",
	} {
		m := newMachine(t)
		m.found = []Scanned{scanned("p.One", "sink", ""), scanned("p.Two", "source", ""), scanned("p.Mask", "transformation", "")}
		for file := range strings.FieldsSeq(files) {
			name, classes, _ := strings.Cut(file, "=")
			var entries []entry
			for class := range strings.SplitSeq(classes, ",") {
				entries = append(entries, entry{name: "p/" + class + ".class", content: "built for " + name})
			}
			m.write("plugins/"+name, zipOf(entries...))
		}

		request := Request{Source: filepath.Join(m.Repositories[0].dir, "plugins")}
		_, err := m.Install(t.Context(), request)
		assert.Result(t, files, "", err, want)

		request.Name = "plugins"
		m.install(request)
	}
}

func TestEachFileComesFromTheFirstRepositoryThatHasIt(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	const path = "org/acme/sink/1/sink-1.jar"
	publish := func(content string) {
		m.write(path, content)
		m.write(path+".sha256", sumOf(content))
	}
	publish(zipOf(entry{name: "impostor.class"}))

	m.Repositories = slices.Insert(m.Repositories, 0, Repository{dir: t.TempDir()})
	publish(jar)
	request := Request{Source: "org.acme:sink:1"}
	result := m.install(request)
	assert.Equal(t, "the vendor's jar", result.Plugin.Files["sink-1.jar"], sumOf(jar))
	assert.Equal(t, "the worker of the other repository", files(result.Worker), "runtime.jar")

	m.write(path, "damaged")
	m.refuses(request, "its checksum is "+sumOf("damaged"))
	m.refuses(Request{Source: "org.acme:sink:2"}, m.Repositories[1].dir+" has no file")
}
