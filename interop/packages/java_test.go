//go:build interop

// SPDX-License-Identifier: Apache-2.0

package packages

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/release"
	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

// newJavaProject installs the jars as the guide says. Java takes its folders from properties, and not from HOME and TMPDIR.
func newJavaProject(t *testing.T) project {
	t.Helper()
	p := newProject(t, "java")
	p.passes(t, guideBlocks(t, "Java", "sh")[0])
	return p.with(fmt.Sprintf("JAVA_TOOL_OPTIONS=%s -Duser.home=%s -Djava.io.tmpdir=%s", quickStart, p.path("home"), p.path("tmp")))
}

func TestJava(t *testing.T) {
	t.Parallel()
	p := newJavaProject(t)
	p.add(t, fixture.Cache("packages/java/libs"), "libs")
	p.add(t, fixture.Cache("packages/junit5/libs"), "junit5")
	p.add(t, "interop/packages/java/{*.java,module} packages/java/src/test/java/{*.java,gregor/kafka/*.java}", "shop")

	// The second class is the guide's, with the fault of its second test in Python.
	example := guideBlocks(t, "Java", "java")[0]
	p.write(t, "BillingTest.java", example)
	p.write(t, "RetryTest.java", replaced(t, example, "BillingTest", "RetryTest", "aLostResponseBillsOnce", "aFailedInvoiceIsTriedAgain",
		`loseResponse("Produce")`, `fail("Produce", "TOPIC_AUTHORIZATION_FAILED")`))

	installed := p.path("home/.m2/repository/gregor/gregor-kafka", release.Version)
	jars := installed + "/*"
	p.passes(t, fmt.Sprintf("javac -proc:none -sourcepath . -d classes -cp '../junit5/*:../libs/*:%s' *.java", jars))
	start := fmt.Sprintf("java -cp 'classes:%s' Start", jars)
	junit := func(folders string) string {
		return fmt.Sprintf("java -cp 'classes:%s:%s' org.junit.platform.console.ConsoleLauncher execute --details summary ", folders, jars)
	}
	junit5, junit6 := junit("../junit5/*:../libs/*"), junit("../libs/*")

	t.Run("unpacking", func(t *testing.T) { testUnpacking(t, p, start) })
	t.Run("own tests", func(t *testing.T) {
		p.passes(t, junit5+"-c GregorTest -c ExtensionTest -c gregor.kafka.ConnectionTest", `[1-9]\d* tests successful`)
		p.passes(t, junit6+"-c ExtensionTest", `[1-9]\d* tests successful`)
	})
	t.Run("unused faults", func(t *testing.T) {
		p.fails(t, junit6+"-c FaultsTest", " 4 tests successful", " 3 tests failed", " 1 tests aborted", " 0 containers failed",
			`anUnusedFaultMustFail.*\n.*\n.*UnusedFaultError: .*Produce`,
			`aSharedBrokersUnusedFaultMustFail.*\n.*\n.*UnusedFaultError: .*ApiVersions`,
			`(?s)the first failure.*the broker's report.*Fetch: hit 0`)
	})
	t.Run("module path", func(t *testing.T) {
		library := fmt.Sprintf("%s/gregor-kafka-%s", installed, release.Version)
		p.passes(t, fmt.Sprintf(`javac -p %s.jar -d modular module/*.java module/shop/*.java; program=$(echo %[1]s-linux-*.jar)
			java -p modular:%[1]s.jar -cp $program -m shop/shop.Main
			java -p modular:%[1]s.jar:$program -m shop/shop.Main
			java -p modular:%s -m shop/shop.Main`, library, installed))
	})
	t.Run("guide", func(t *testing.T) {
		p.passes(t, junit6+"-c BillingTest -c RetryTest", " 2 tests successful")
		p.with("FAULTY=1").fails(t, junit6+"-c BillingTest -c RetryTest", " 2 tests failed", reports,
			`(?s)BillsOnce.*but was: <\[order-7, order-7\]>.*TriedAgain.*but was: <\[\]>`)
	})
	t.Run("many", func(t *testing.T) {
		inARow, atOnce := manyTests()
		parallel := ""
		for _, setting := range []string{"enabled=true", "mode.default=concurrent", "config.strategy=fixed", "config.fixed.parallelism=8"} {
			parallel += " --config junit.jupiter.execution.parallel." + setting
		}
		p.leavesNothing(t, func() {
			p.passes(t, fmt.Sprintf("TESTS=%d %s -c ManyTest", inARow, junit6), fmt.Sprint(inARow, " tests successful"))
			p.passes(t, fmt.Sprintf("TESTS=%d %s -c ManyTest %s", atOnce, junit6, parallel), fmt.Sprint(atOnce, " tests successful"))
		})
	})
	t.Run("killed", func(t *testing.T) { p.leavesNothing(t, func() { p.killWhenReady(t, start+" wait") }) })

	t.Run("no program", func(t *testing.T) {
		alone := fmt.Sprintf("java -cp 'classes:%s/gregor-kafka-%s.jar' Start", installed, release.Version)
		p.fails(t, alone, "add the dependency gregor:gregor-kafka:"+release.Version+" with the classifier linux-")
		p.fails(t, "GREGOR=/missing "+alone, "/missing.*the variable GREGOR")
		p.fails(t, "GREGOR=/bin/echo "+alone, "unexpected output: test-broker")
		p.passes(t, "GREGOR=$(echo ~/.cache/gregor-kafka/gregor-*) "+alone, "ready")
	})
}

// testUnpacking begins with a user who has never run the program.
func testUnpacking(t *testing.T, p project, start string) {
	wantOneProgram := func(folder string) {
		t.Helper()
		programs := assert.Must(filepath.Glob(filepath.Join(folder, "gregor-*")))
		if len(programs) != 1 || !strings.Contains(programs[0], release.Version) {
			t.Fatalf("%s has the programs %q, want that of this version", folder, programs)
		}
		assert.Equal(t, "the mode of "+folder, assert.Must(os.Stat(folder)).Mode().Perm(), 0o700)
	}
	cache := p.path("home/.cache/gregor-kafka")

	// Three JVMs begin at once, and find another version and the rest of a killed run.
	p.passes(t, "mkdir -p -m 700 "+cache+"; touch "+cache+"/gregor-{0.1.0-1-1,partial}")
	p.passes(t, strings.Repeat(start+" & ", 3)+"wait", "(?s)ready.*ready.*ready")
	wantOneProgram(cache)

	// Others could have put a program into a folder that they can write.
	name := filepath.Base(assert.Must(filepath.Glob(cache + "/gregor-*"))[0])
	p.passes(t, "mkdir -p -m 777 shared/gregor-kafka; cp /bin/false shared/gregor-kafka/"+name)
	p.passes(t, "XDG_CACHE_HOME=$PWD/shared "+start, "ready")

	if os.Geteuid() != 0 {
		t.Fatal("the rest needs root")
	}

	// Root can enter another user's folder, but must not run what is in it. Its own cache is mounted with noexec.
	p.passes(t, "chmod 700 shared/gregor-kafka")
	asDeveloper(t, fmt.Sprintf(`cd '%s'; mkdir -p ../root/home ../root/tmp
		export XDG_CACHE_HOME=$PWD/shared JAVA_TOOL_OPTIONS="-Duser.home=$PWD/../root/home -Djava.io.tmpdir=$PWD/../root/tmp"
		unshare --mount bash -ec "mount -t tmpfs -o noexec none ../root/home; %s; ! ls ../root/home/.cache/*/gregor-*"`, p.path("shop"), start))
	wantOneProgram(p.path("root/tmp/gregor-kafka-root"))
}
