//go:build interop

// SPDX-License-Identifier: Apache-2.0

package packages

import (
	"fmt"
	"testing"

	"gregor/interop/fixture"
)

// The linters work on a copy, so that their caches and libraries stay out of the checkout. release/packages runs the compilers of
// TypeScript and Java, which check the types of those packages.
func TestLinters(t *testing.T) {
	t.Parallel()
	for language, script := range map[string]string{
		"python": `PATH=$tools/bin; ruff format --diff; ruff check; mypy --cache-dir "$tools/mypy-cache"`,
		"node":   `ln -s "$tools/node_modules" .; npm run --silent lint`,
		"java":   `MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -q -B checkstyle:check`,
	} {
		t.Run(language, func(t *testing.T) {
			tools := fixture.Cache("packages", language+"-lint")
			asDeveloper(t, fmt.Sprintf("tools='%s'; cp -R packages/%s/. '%s'; cd '%[3]s'; %s", tools, language, t.TempDir(), script))
		})
	}
}
