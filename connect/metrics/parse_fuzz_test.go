// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"testing"
	"time"
)

// FuzzParse gives a text to the parsers of StatsD and of Prometheus. Each point has a name, and none shares the labels that
// all points get.
func FuzzParse(f *testing.F) {
	f.Add("page.views,host=a:1:2|c|@0.5|#env:prod,flag|T1656581400")
	f.Add("level:-3|g")
	f.Add("users:ann|s")
	f.Add("# TYPE h histogram\nh_bucket{le=\"+Inf\",a=\"b\\n\"} 2 1700000000.5 # {trace=\"x\"} 1\nh_sum 3\nh_count 2\n# EOF")
	f.Add("\ufeff# HELP s text\r\n# TYPE s summary\r\ns{quantile=\"0.5\"} NaN\r\n{\"a.b\",c=\"d\"} 1")

	now := time.Unix(1_700_000_000, 0)
	f.Fuzz(func(t *testing.T, text string) {
		labels := map[string]any{"source": "fixed"}
		points, _ := parseStatsD(text, "", labels, now)
		if families, err := parseExposition([]byte(text)); err == nil {
			for some := range familyPoints(families, labels, now) {
				points = append(points, some...)
			}
		}

		for _, p := range points {
			if p.name == "" {
				t.Fatalf("%q gives a point without a name", text)
			}
		}
		if len(labels) != 1 || labels["source"] != "fixed" {
			t.Fatalf("%q changes the common labels to %v", text, labels)
		}
	})
}
