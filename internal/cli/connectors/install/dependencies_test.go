// SPDX-License-Identifier: Apache-2.0

//go:build unix

package install

import (
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// resolvingMachine has the coordinates of thin in a repository, and a Maven that runs script for their dependencies.
func resolvingMachine(t *testing.T, script string) *machine {
	m := newMachine(t)
	m.write("org/acme/sink/1/sink-1.jar", jar)
	m.write("org/acme/sink/1/sink-1.jar.sha256", sumOf(jar))
	m.write("org/acme/sink/1/sink-1.pom", "<project/>")

	repositories := m.Repositories
	m.useMaven(script)
	m.Repositories = repositories
	return m
}

const resolves = `for jar in org/acme/sink/1/sink-1 a/util/2/util-2 b/util/2/util-2 a/driver/3.0/driver-3.0; do
	mkdir -p jars/${jar%/*}; cp "$JARS/first.jar" jars/$jar.jar; touch jars/$jar.pom; done`

var thin = Request{Source: "org.acme:sink:1"}

func TestMavenResolvesDependencies(t *testing.T) {
	m := resolvingMachine(t, resolves)
	const utilities = "dependencies/a/util/2/util-2.jar dependencies/b/util/2/util-2.jar "
	const own = "gregor-services.jar sink-1.jar"
	for _, c := range []struct {
		request Request
		want    string
	}{
		{thin, "dependencies/a/driver/3.0/driver-3.0.jar " + utilities + own},
		{Request{Source: thin.Source, Libraries: []string{m.write("driver-4.0.jar", jar)}}, utilities + "driver-4.0.jar " + own},
		{Request{Source: thin.Source + ":jar"}, own},
		{Request{Source: thin.Source, SHA256: sumOf(jar)}, own},
	} {
		assert.Equal(t, "the files", files(m.install(c.request).Plugin), c.want)
	}
}

func TestAJarIsTriedAloneIfMavenFails(t *testing.T) {
	m := resolvingMachine(t, `[ -z "$OFFLINE" ] || { echo '[ERROR] no route'; exit 1; }`+"\n"+resolves)
	t.Setenv("OFFLINE", "yes")
	loads := m.found
	m.found = []Scanned{scanned("a.Source", "source", "NoClassDefFoundError")}
	m.refuses(thin, "no route")

	m.found = loads
	warnings := strings.Join(m.install(thin).Warnings, "\n")
	assert.Equal(t, "Maven's error is in "+warnings, strings.Contains(warnings, "no route. Unless the jar includes them"), true)

	t.Setenv("OFFLINE", "")
	m.install(thin)
	t.Setenv("OFFLINE", "yes")
	m.refuses(thin, "The installed sink has them, and stays")
}

func TestMavenGetsTheRepositoriesWithoutLogins(t *testing.T) {
	var repositories []Repository
	for _, address := range []string{"https://me:s3cret@repo.example/a&b", "https://repo.example:8443/c", "/"} {
		repositories = append(repositories, assert.Must(ParseRepository(address)))
	}
	sources := assert.Must(Request{Source: thin.Source, Libraries: []string{"a:driver:4", "a:natives:1:zip"}}.sources())

	pom := string(resolvingPOM(sources, repositories))
	for text, want := range map[string]bool{
		"<repository><id>repo.example</id><url>https://repo.example/a&amp;b</url>": true, "<id>repo.example-2</id>": true,
		"<pluginRepository><id>directory</id><url>file:///</url>": true, "<artifactId>driver</artifactId><version>4<": true,
		"<artifactId>connect-api</artifactId></exclusion>": true, "s3cret": false, "natives": false,
	} {
		assert.Equal(t, "the POM has "+text, strings.Contains(pom, text), want)
	}
}
