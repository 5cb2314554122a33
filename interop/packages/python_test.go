//go:build interop

// SPDX-License-Identifier: Apache-2.0

package packages

import (
	"fmt"
	"testing"

	"gregor/internal/base/release"
	"gregor/interop/fixture"
)

func TestPython(t *testing.T) {
	t.Parallel()
	p := newProject(t, "python")
	p.passes(t, "python3 -m venv venv\n"+guideBlocks(t, "Python", "sh")[0])
	p.add(t, fixture.Cache("packages/python/lib")+"/python3*/site-packages", "libraries")
	p.add(t, "interop/packages/python/*.py packages/python/tests", "shop")
	p = p.with("PYTHONPATH="+p.path("libraries"), "PYTHONDONTWRITEBYTECODE=1")
	pytest := "python -m pytest -q -p no:cacheprovider --basetemp ../tmp/pytest "

	t.Run("command", func(t *testing.T) {
		p.passes(t, "gregor version", release.Version)
		p.fails(t, "gregor misspelt", "misspelt")
	})
	t.Run("own tests", func(t *testing.T) { p.passes(t, pytest+"-p no:asyncio -W error tests") })

	examples := guideBlocks(t, "Python", "python")
	p.write(t, "test_guide.py", examples[0])
	p.write(t, "test_asyncio.py", examples[1])
	for _, client := range oneIfRequired(t, []string{"confluent-kafka", "aiokafka", "kafka-python"}) {
		t.Run(client, func(t *testing.T) {
			p.with("CLIENT="+client).passes(t, pytest+"test_guide.py", "2 passed")
			p.with("CLIENT="+client, "FAULTY=1").fails(t, pytest+"test_guide.py", "2 failed", reports,
				`(?s)bills_once.*assert \['order-7', 'order-7'\] == .*tried_again.*assert \[\] == `)
		})
	}
	t.Run("asyncio", func(t *testing.T) { p.passes(t, pytest+"test_asyncio.py", "1 passed") })

	t.Run("many", func(t *testing.T) {
		inARow, atOnce := manyTests()
		p.leavesNothing(t, func() {
			p.passes(t, fmt.Sprintf("TESTS=%d %s test_many.py", inARow, pytest), fmt.Sprint(inARow, " passed"))
			p.passes(t, fmt.Sprintf("TESTS=%d %s -n 8 test_many.py; rm -r ../tmp/pytest", atOnce, pytest), fmt.Sprint(atOnce, " passed"))
		})
	})
	t.Run("killed", func(t *testing.T) { p.leavesNothing(t, func() { p.killWhenReady(t, pytest+"-s test_killed.py") }) })
}

// pip builds with Go, so it runs as the user of the suite. From a git URL, it builds the last commit.
func TestPipBuilds(t *testing.T) {
	t.Parallel()
	for name, source := range map[string]string{
		"folder": "./packages/python",
		"git":    `"git+file://$PWD@$(git rev-parse HEAD)#subdirectory=packages/python"`,
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t, "")
			asDeveloper(t, fmt.Sprintf("umask 022; '%s' -m venv '%s'; '%[2]s/bin/pip' install --no-index --no-cache-dir %s",
				p.path("bin/python3"), p.path("shop/venv"), source))
			p.write(t, "start.py", "from gregor_kafka import Gregor\nwith Gregor() as gregor: print(gregor.produce('orders', '7'))")
			p.passes(t, "python start.py; gregor version", "offset=0", release.Version)
		})
	}
}
