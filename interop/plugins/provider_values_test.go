// SPDX-License-Identifier: Apache-2.0

//go:build interop

package plugins

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/interop/fixture"
)

func TestValuesOfAnInstalledProviderAreHidden(t *testing.T) {
	t.Parallel()
	libraries, err := filepath.Glob(filepath.Join(repository(), "org/apache/kafka/kafka-clients/*/*.jar"))
	fixture.Check(t, err)
	classes, jar := t.TempDir(), filepath.Join(t.TempDir(), "rotating.jar")
	fixture.Tool(t, "", "javac", "-cp", libraries[len(libraries)-1], "-d", classes, "testdata/Rotating.java").Good(t)
	fixture.Tool(t, "", "jar", "cf", jar, "-C", classes, ".").Good(t)

	// The reference in the worker's own properties makes Kafka create the provider in its second way too.
	const providers = "gregor.connect.java.worker.config.providers"
	worker := fixture.FreeAddr(t)
	fixture.StartGregor(t, "connect.enable=true", "connect.listeners=http://"+worker,
		"gregor.connect.java.dir="+installed(t, numbersJar(t), jar), "gregor.connect.java.options=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
		providers+"=vault", providers+".vault.class=example.Rotating", providers+".vault.param.prefix=lease",
		"gregor.connect.java.worker.unused=${vault:db:pin}")

	// The second message is taken from the log.
	awaitOutput(t, "connect apply a connector.class=Numbers count=1 fault=login pin=${vault:db:pin} --url "+worker, `created|changed`)
	awaitOutput(t, "connect status --url "+worker, `(?s)FAILED.*No luck with \[hidden\];.*The server refuses the pin \[hidden\]`)

	status, _ := attempt(t, "connect", "status", "a", "--url", worker) // A failed task makes the command fail.
	if !strings.Contains(status, "No luck") || strings.Contains(status, "s3cret") {
		t.Errorf("the status is %s, want the trace without the provider's value", status)
	}
}
