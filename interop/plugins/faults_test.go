// SPDX-License-Identifier: Apache-2.0

//go:build interop

package plugins

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// numbersJar builds the plug-in of testdata/numbers.
func numbersJar(t *testing.T) string {
	libraries, err := filepath.Glob(filepath.Join(repository(), "org/apache/kafka/*/*/*.jar"))
	fixture.Check(t, err)
	logging, err := filepath.Glob(filepath.Join(repository(), "org/slf4j/slf4j-api/*/*.jar"))
	fixture.Check(t, err)

	classes, jar := t.TempDir(), filepath.Join(t.TempDir(), "numbers.jar")
	classPath := strings.Join(append(libraries, logging...), string(filepath.ListSeparator))
	fixture.Tool(t, "", "javac", "-cp", classPath, "-d", classes, "testdata/numbers/NumbersConnector.java").Good(t)
	fixture.Tool(t, "", "jar", "cf", jar, "-C", classes, ".").Good(t)
	return jar
}

func TestPluginsThatMisbehave(t *testing.T) {
	t.Parallel()
	worker, metrics, files := fixture.FreeAddr(t), fixture.FreeAddr(t), fixture.NewFolder(t)
	server := fixture.StartGregor(t, "connect.enable=true", "connect.listeners=http://"+worker, "gregor.http.listener="+metrics,
		"gregor.connect.java.dir="+installed(t, numbersJar(t)), "connect.session.timeout.ms=6000", "connect.heartbeat.interval.ms=1000",
		"gregor.connect.java.options=-Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dexample.broken=true")
	expect := func(line, pattern string) {
		t.Helper()
		if strings.HasPrefix(line, "connect ") {
			line += " --url " + worker
		} else {
			line += " -b " + server.Addr
		}
		awaitOutput(t, line, pattern)
	}

	expect("connect create a connector.class=Fragile count=1", `could not load.*MissingDriver.*Install a version of the plug-in numbers`)
	expect("doctor --metrics "+metrics, `problem +Java worker of .*MissingDriver`)

	expect("connect create b;ü?x connector.class=Numbers count=1 fault=login pin=s3cret", `created`)
	expect("connect status", `(?s)FAILED.*No luck with \[hidden\].*The server refuses the pin \[hidden\]`)
	expect("doctor --metrics "+metrics, `warning +connector b;ü\?x +task 0 has failed`)
	expect("connect replay b;ü?x -b "+server.Addr, `is a Java connector`)
	expect("connect delete b;ü?x", `deleted`)

	expect("connect apply hog connector.class=Numbers count=1 fault=heap", `created|changed`)
	expect("connect status", `(?s)UNASSIGNED.*OutOfMemoryError.*gregor.connect.java.options=-Xmx2g`)
	expect("doctor --metrics "+metrics, `problem +Java worker of .*OutOfMemoryError`)

	files.Write("lines", "built-in\n")
	expect("connect create lines connector.class=FileStreamSource topic=lines file="+files.File("lines"), `created`)
	expect("consume lines --last 1", `built-in`)

	expect("connect stop hog", `stopping hog`)
	expect("connect status hog", `STOPPED`)
	expect("connect set hog --unset fault", `changed`)
	expect("connect resume hog", `resuming hog`)
	expect("consume hog --last 1", `0 xxx`)
}

func TestDoctorNamesARefusedLogin(t *testing.T) {
	t.Parallel()
	server, metrics, files := fixture.NewServer(t), fixture.FreeAddr(t), fixture.NewFolder(t)
	files.Write("login", "sasl.mechanism=SCRAM-SHA-512\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="nobody" password="wrong";`)
	server.Start("listeners=PLAINTEXT://"+server.Addr+",SASL_PLAINTEXT://"+fixture.FreeAddr(t), "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"connect.enable=true", "connect.listeners=http://"+fixture.FreeAddr(t), "gregor.http.listener="+metrics,
		"gregor.connect.java.dir="+installed(t, "avro"), "gregor.connect.java.client.config="+files.File("login"),
		"gregor.connect.java.options=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")

	awaitOutput(t, "doctor -b "+server.Addr+" --metrics "+metrics, `problem +Java worker of .*Authentication.*Check its login`)
}

// awaitOutput repeats a command until its output matches.
func awaitOutput(t *testing.T, line, pattern string) {
	t.Helper()
	await.Until(t, line, func() (bool, string) {
		time.Sleep(300 * time.Millisecond) // Java needs the processor.
		output, _ := attempt(t, strings.Fields(line)...)
		return regexp.MustCompile(pattern).MatchString(output), output
	})
}
