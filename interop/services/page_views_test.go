//go:build interop

// SPDX-License-Identifier: Apache-2.0

package services

import (
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

func TestExamplePageViews(t *testing.T) {
	t.Parallel()
	archive := t.TempDir()
	expect := fixture.StartExample(t, "pageviews", "-archive", archive, "-file-age", "1s")
	site := expect(`Open (\S+) `)
	openInChromium(t, site+"/robot")
	expect(`suspect ".+": 25 views`)
	await.Until(t, "the live count", func() (bool, string) {
		resp, err := http.Get(site + "/counts")
		fixture.Check(t, err)
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body) == `{"/robot":25}`+"\n", string(body)
	})
	expect(`web_pageviews has 25 views`)
	await.Until(t, "the views in Parquet", func() (bool, string) {
		// The files that upkeep has merged stay for a while, so a view can be in two files.
		query := "import duckdb, sys; print(duckdb.execute('select path, count(distinct _collector.id) from read_parquet(?, union_by_name=true) group by 1', sys.argv[1:]).fetchall())"
		reader := exec.Command(fixture.Cache("objects-python", "bin", "python"),
			"-c", query, archive+"/default/web_pageviews/**/*.parquet")
		var warnings strings.Builder
		reader.Stderr = &warnings
		out, _ := reader.Output()
		return string(out) == "[('/robot', 25)]\n", string(out) + warnings.String()
	})
}
