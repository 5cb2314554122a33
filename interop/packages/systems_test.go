//go:build interop

// SPDX-License-Identifier: Apache-2.0

package packages

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"gregor/internal/base/release"
	"gregor/interop/fixture"
)

// Compiling for another system takes minutes, and the long form of the suite release does that.
// Here release/packages runs in a copy of its inputs, in which each system's program is a script that prints the system's name.
// Each language's own tools must choose the right one, and a second build must give the same bytes.
func TestEverySystemGetsItsProgram(t *testing.T) {
	t.Parallel()
	p := newProject(t, "")
	fixture.Check(t, os.Mkdir(p.path("gregor"), 0o755))
	p.add(t, ".ci CHANGELOG.md LICENSE packages release", "gregor")
	for script, text := range map[string]string{
		"compile": `printf '#!/bin/sh\necho program for %s/%s' "$1" "$2" >"$3"; chmod 755 "$3"`,
		"notices": `echo notices`,
	} {
		fixture.Check(t, os.WriteFile(p.path("gregor/release", script), []byte("#!/bin/sh\n"+text), 0o755))
	}

	build := "GREGOR= LANGUAGES= TARGETS= " + p.path("gregor/release/packages")
	asDeveloper(t, fmt.Sprintf("%s; %[1]s '%s'; diff -r '%[2]s' '%s'", build, p.path("again"), p.packages()))
	p.add(t, fixture.Cache("packages/python/lib")+"/python3*/site-packages", "libraries")
	p.add(t, "interop/packages/java/Start.java", "shop")
	p = p.with("PYTHONPATH="+p.path("libraries"), "npm_config_offline=true")

	jars := p.packages() + "/maven/gregor/gregor-kafka/" + release.Version + "/*"
	p.passes(t, "javac -sourcepath . -cp '"+jars+"' Start.java")
	p.passes(t, "echo {} >package.json; npm install --save-dev ../gregor/dist/packages/node/gregor-kafka-{,platforms-}"+release.Version+".tgz")
	for _, system := range []struct{ target, pip, npm, java string }{
		{"linux/amd64", "manylinux2014_x86_64", "linux x64", "Linux:amd64"},
		{"linux/arm64", "musllinux_1_1_aarch64", "linux arm64", "Linux:aarch64"},
		{"darwin/amd64", "macosx_14_0_x86_64", "darwin x64", "Mac OS X:x86_64"},
		{"darwin/arm64", "macosx_14_0_arm64", "darwin arm64", "Mac OS X:aarch64"},
		{"windows/amd64", "win_amd64", "win32 x64", "Windows 11:amd64"},
		{"windows/arm64", "win_arm64", "win32 arm64", "Windows 11:aarch64"},
	} {
		t.Run(system.target, func(t *testing.T) {
			want := "program for " + system.target
			p.passes(t, fmt.Sprintf(`rm -rf site; python3 -m pip install --no-index --find-links %s/python --platform %s \
				--only-binary :all: --target site gregor-kafka; site/gregor_kafka/bin/gregor*`, p.packages(), system.pip), want)

			// The reference tells a team with several systems to take the package of all platforms. One lock file must serve them all.
			npmOS, npmCPU, _ := strings.Cut(system.npm, " ")
			p.passes(t, fmt.Sprintf(`npm ci --os %s --cpu %s
				node --import 'data:text/javascript,Object.defineProperties(process, {platform: {value: "%[1]s"}, arch: {value: "%[2]s"}})' \
					node_modules/.bin/gregor
				echo $(ls node_modules | wc -l) packages
				npm ci --omit=dev --os %[1]s --cpu %[2]s; echo $(ls node_modules | wc -l) in production`, npmOS, npmCPU),
				want, "(?m)^3 packages", "(?m)^0 in production")

			// The start fails, but only after the JVM has unpacked the program.
			name, arch, _ := strings.Cut(system.java, ":")
			p.passes(t, fmt.Sprintf(`java -Djdk.lang.Process.launchMechanism=FORK -Duser.home=$HOME '-Dos.name=%s' -Dos.arch=%s \
				-cp '.:%s' Start 2>/dev/null || ~/.cache/gregor-kafka/gregor-*`, name, arch, jars), want)
		})
	}
}
