// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestDamage(t *testing.T) {
	t.Parallel()
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(NewDamage(slices.Values([]Damage{
		{Topic: "t", Partition: 1, Damaged: 2, Repaired: 3, Lost: 40, Truncated: 5},
		{Topic: "u", Repaired: 1},
	})))
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range families {
		for _, m := range f.GetMetric() {
			got = append(got, strings.Join(strings.Fields(f.GetName()+" "+m.String()), " "))
		}
	}
	for _, want := range []string{"damaged_ranges", "repaired_ranges_total", "lost_records", "truncated_records"} {
		n := 0
		for _, s := range got {
			if strings.Contains(s, "gregor_storage_"+want) {
				n++
			}
		}
		if n != 2 {
			t.Errorf("%d series of %s: %q", n, want, got)
		}
	}
	if !slices.ContainsFunc(got, func(s string) bool { return strings.Contains(s, "lost_records") && strings.Contains(s, "40") }) {
		t.Errorf("the lost records are not told: %q", got)
	}
}
