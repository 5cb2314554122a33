//go:build interop

// SPDX-License-Identifier: Apache-2.0

package packages

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gregor/internal/base/release"
	"gregor/interop/fixture"
)

func TestNode(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("npm has asked the registry for %s", r.URL)
		http.NotFound(w, r)
	}))
	defer registry.Close()

	p := newProject(t, "node").with("npm_config_registry="+registry.URL, "npm_config_audit=false", "npm_config_update_notifier=false")
	p.passes(t, `echo '{"type": "module"}' >package.json`+"\n"+guideBlocks(t, "Node.js", "sh")[0])
	// Node also looks for libraries in the folder above the project.
	p.add(t, fixture.Cache("packages/node/node_modules"), "node_modules")
	p.add(t, "interop/packages/node/*.{js,mts} packages/node/test", "shop")

	t.Run("command", func(t *testing.T) {
		p.passes(t, "chmod -x node_modules/gregor-kafka-*/gregor; node_modules/.bin/gregor version", release.Version)
		p.fails(t, "node_modules/.bin/gregor misspelt", "misspelt")
	})
	t.Run("own tests", func(t *testing.T) { p.passes(t, "node test/gregor.test.mjs", ` pass [1-9]`, " fail 0") })

	// The second test is the guide's, with the fault of its second test in Python.
	example := guideBlocks(t, "Node.js", "js")[0]
	_, firstTest, _ := strings.Cut(example, "\ntest(")
	example += replaced(t, "\ntest("+firstTest, "a lost response bills once", "a failed invoice is tried again",
		`loseResponse("Produce"`, `fail("Produce", "TOPIC_AUTHORIZATION_FAILED"`)
	for _, runner := range oneIfRequired(t, []struct{ name, module, command, passed, failed string }{
		{"node", "node:test", "node", " pass 2", " fail 2"},
		{"vitest", "vitest", "../node_modules/.bin/vitest run --no-cache --testTimeout 120000", "Tests +2 passed", "Tests +2 failed"},
		{"jest", "@jest/globals", "node --experimental-vm-modules ../node_modules/.bin/jest --transform {} --testTimeout 120000",
			"Tests: +2 passed", "Tests: +2 failed"},
	}) {
		t.Run(runner.name, func(t *testing.T) {
			file := runner.name + "-guide.test.js"
			source := replaced(t, example, "node:test", runner.module)
			if runner.name != "node" { // The report must also appear for the errors of the runner's own assertions.
				source = replaced(t, source, "{ test }", "{ test, expect }",
					"assert.deepEqual(", "expect(", `, ["order-7"]`, `).toEqual(["order-7"]`)
			}
			p.write(t, file, source)
			p.passes(t, runner.command+" "+file, runner.passed)
			p.with("FAULTY=1").fails(t, runner.command+" "+file, runner.failed, reports,
				`(?s)bills once.*\+ +['"]order-7['"].*tried again.*\+ \[\]`)

			p.write(t, file, replaced(t, source, `loseResponse("Produce"`, `loseResponse("DeleteRecords"`))
			p.fails(t, runner.command+" "+file, "hit no request.*DeleteRecords")
		})
	}

	t.Run("types, and an open broker", func(t *testing.T) {
		p.passes(t, "../node_modules/.bin/tsc --strict --skipLibCheck --module nodenext --target es2025 --types node start.mts")
		p.leavesNothing(t, func() { p.passes(t, "node start.mjs", "ready with order-7") })
	})
	t.Run("many", func(t *testing.T) {
		inARow, atOnce := manyTests()
		p.leavesNothing(t, func() {
			p.passes(t, fmt.Sprintf("TESTS=%d AT_ONCE=1 node many.test.js", inARow), fmt.Sprint(" pass ", inARow))
			p.passes(t, fmt.Sprintf("TESTS=%d AT_ONCE=8 node many.test.js", atOnce), fmt.Sprint(" pass ", atOnce))
		})
	})
	t.Run("killed", func(t *testing.T) { p.leavesNothing(t, func() { p.killWhenReady(t, "node start.mjs wait") }) })

	t.Run("a workspace of Yarn", func(t *testing.T) {
		yarn := p.with("YARN_ENABLE_TELEMETRY=0", "YARN_ENABLE_NETWORK=0", "YARN_COMPRESSION_LEVEL=0")
		yarn.passes(t, `PATH=$PATH:$PWD/../node_modules/.bin; files=$(echo "$PWD"/../gregor/dist/packages/node/*.tgz)
			mkdir -p ~/many/app; cd ~/many; touch yarn.lock
			echo '{"private": true, "workspaces": ["app"]}' >package.json; cd app; echo '{"name": "app"}' >package.json
			yarn add --dev $(for file in $files; do name=${file##*/}; echo "${name%-*}@file:$file"; done)
			yarn node -e 'require("gregor-kafka").withGregor((gregor) => console.log("ready at", gregor.brokers))'`, "ready at")
	})
	t.Run("no program", func(t *testing.T) {
		p.fails(t, `sed -i 's/"version": "/&1/' node_modules/gregor-kafka-*/package.json; node start.mjs`, "has version .* install the file")
		p.fails(t, "mv node_modules/gregor-kafka-* program; node start.mjs", "no program for this system: install the file gregor-kafka-linux")
		p.passes(t, "GREGOR=program/gregor node start.mjs", "ready")
	})
}
