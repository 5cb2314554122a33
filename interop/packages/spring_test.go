//go:build interop

// SPDX-License-Identifier: Apache-2.0

package packages

import (
	"os"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

// TestSpring follows the guide with the oldest and the newest version of Spring Boot. One run of Maven has both the tests that must
// pass and those that must fail, so the totals show that no other test has failed.
func TestSpring(t *testing.T) {
	t.Parallel()
	p := newJavaProject(t)
	p.add(t, fixture.Cache("packages/spring/repository"), "repository")
	p.add(t, "interop/packages/spring/src", "shop")
	p.passes(t, "cp -Rs $PWD/../repository/. ~/.m2/repository")
	p.write(t, "src/test/java/shop/BillingTest.java", "package shop;\n"+guideBlocks(t, "Spring Boot", "java")[0])

	for _, version := range []string{"3.5", "4.2"} {
		t.Run(version, func(t *testing.T) {
			pom := string(assert.Must(os.ReadFile("spring/pom-" + version + ".xml")))
			p.write(t, "pom.xml", replaced(t, pom, "<!-- The dependency of the guide goes here. -->", guideBlocks(t, "Spring Boot", "xml")[0]))
			p.fails(t, "rm -rf target; mvn -B --offline test -Dsurefire.runOrder=alphabetical -Dlogging.level.root=warn",
				`Tests run: 21, Failures: 4, Errors: 0, Skipped: 1\n`,
				`anUnusedFaultMustFail\b.*hit no request.*TOPIC_AUTHORIZATION_FAILED`,
				`assertionMustFail\b.*the first failure`,
				`(?s)the first failure.*the broker's report.*billing: .*INVALID_RECORD`,
				`anUnusedFaultInADirtyContextMustFail\b.*hit no request.*CreateACLs`,
				`anUnusedFaultWithoutAContextMustFail\b.*hit no request.*DescribeACLs`)
			assert.Equal(t, "the brokers after the tests", p.brokers(), 0)
		})
	}
}
