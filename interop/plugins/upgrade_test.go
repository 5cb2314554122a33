// SPDX-License-Identifier: Apache-2.0

//go:build interop

package plugins

import (
	"archive/zip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

// compileExtras returns a function that packs the classes whose names match the patterns into a new jar.
func compileExtras(t *testing.T) func(jar string, patterns ...string) string {
	libraries := assert.Must(filepath.Glob(filepath.Join(repository(), "org/apache/kafka/*/*/*.jar")))
	libraries = append(libraries, assert.Must(filepath.Glob(filepath.Join(repository(), "org/slf4j/slf4j-api/*/*.jar")))...)
	classes := t.TempDir()
	fixture.Tool(t, "", "javac", "-J-XX:TieredStopAtLevel=1", "-cp", strings.Join(libraries, string(filepath.ListSeparator)), "-d", classes,
		"testdata/numbers/NumbersConnector.java", "testdata/Extras.java").Good(t)

	return func(jar string, patterns ...string) string {
		fixture.Check(t, os.MkdirAll(filepath.Dir(jar), 0o755))
		file := assert.Must(os.Create(jar))
		archive := zip.NewWriter(file)
		for _, pattern := range patterns {
			for _, class := range assert.Must(filepath.Glob(filepath.Join(classes, "example", pattern+".class"))) {
				assert.Must(assert.Must(archive.Create("example/" + filepath.Base(class))).Write(assert.Must(os.ReadFile(class))))
			}
		}
		fixture.Check(t, archive.Close())
		fixture.Check(t, file.Close())
		return jar
	}
}

func TestAnUpgradeFailsOnlyTheConnectorsOfDroppedClasses(t *testing.T) {
	t.Parallel()
	pack, files, worker := compileExtras(t), t.TempDir(), fixture.FreeAddr(t)
	dir := installed(t, pack(filepath.Join(files, "numbers-1.0.jar"), "*"))
	server := fixture.StartGregor(t, "connect.enable=true", "connect.listeners=http://"+worker, "gregor.connect.java.dir="+dir,
		"connect.config.providers=vault", "connect.config.providers.vault.class=example.Extras$Vault",
		"gregor.connect.java.worker.scheduled.rebalance.max.delay.ms=0", "gregor.connect.java.options=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
	connect := func(line, pattern string) {
		t.Helper()
		awaitOutput(t, "connect "+line+" --url "+worker, pattern)
	}
	lastOf := func(topic, pattern string) {
		t.Helper()
		awaitOutput(t, "consume "+topic+" --last 1 -b "+server.Addr, pattern)
	}

	connect("apply other connector.class=Numbers count=${vault:db:count} falt=x", `(?s)falt is not .*did you mean fault\?.*base64.*other`)
	lastOf("other", `6 xxx`)
	connect("apply shaped connector.class=Numbers count=1 transforms=s transforms.s.type=example.Extras$Same", `created|changed`)
	connect("apply more connector.class=example.Extras$MoreConnector count=1", `created|changed`)
	lastOf("shaped", `0 xxx`)
	lastOf("more", `0 xxx`)

	upgrade := "install --dir " + dir + " " + pack(filepath.Join(files, "numbers-1.1.jar"), "Numbers*", "Extras", "Extras$Vault")
	connect(upgrade, `not installed: .*the connector "more" uses "example.Extras\$MoreConnector"`)
	connect(upgrade+" --force", `they are gone: example.Extras\$MoreConnector, example.Extras\$Same`)
	connect("status more", `(?s)FAILED.*needs the class example.Extras\$MoreConnector`)
	connect("status shaped", `(?s)FAILED.*needs the class example.Extras\$Same`)

	connect("set other count=9", `changed`)
	lastOf("other", `8 xxx`)
	connect("set shaped count=3 --unset transforms", `changed`)
	lastOf("shaped", `2 xxx`)
	connect("delete more", `deleted`)
}

func TestAFolderOfPluginsIsRefused(t *testing.T) {
	t.Parallel()
	pack, plugins := compileExtras(t), t.TempDir()
	pack(filepath.Join(plugins, "numbers", "a.jar"), "Numbers*")
	pack(filepath.Join(plugins, "same", "a.jar"), "Extras", "Extras$Same")

	output, err := attempt(t, "connect", "install", "--dir", t.TempDir(), plugins)
	if want := "several plug-ins (numbers, same)"; err == nil || !strings.Contains(output, want) {
		t.Errorf("%v, want a refusal with %q:\n%s", err, want, output)
	}
}

func TestMavenResolvesOrdinaryCoordinates(t *testing.T) {
	t.Parallel()
	dir := installed(t, "avro")
	cmd := exec.CommandContext(t.Context(), fixture.Cache("gregor"),
		"connect", "install", "--dir", dir, "org.mongodb.kafka:mongo-kafka-connect:2.0.1")
	cmd.Env = append(os.Environ(), "MAVEN_REPOSITORY=")
	output, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "sink: com.mongodb.kafka.connect.MongoSinkConnector") {
		t.Fatalf("%v, want the sink in the output:\n%s", err, output)
	}

	for pattern, want := range map[string]int{"org/mongodb/mongodb-driver-sync": 1, "org/apache/kafka/*": 0, "org/mongodb/kafka/*": 0} {
		jars := assert.Must(filepath.Glob(filepath.Join(dir, "plugins/mongo-kafka-connect/dependencies", pattern, "*/*.jar")))
		assert.Equal(t, "the jars of "+pattern, len(jars), want)
	}
}
