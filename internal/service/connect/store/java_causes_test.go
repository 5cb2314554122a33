// SPDX-License-Identifier: Apache-2.0

package store

import (
	"fmt"
	"testing"

	"gregor/internal/testing/assert"
)

func TestJavaCauses(t *testing.T) {
	ready := JavaReport{State: JavaReady, Plugins: []JavaPlugin{{Name: "p", Sum: "1"}}}
	for name, c := range map[string]struct {
		a, b JavaReport
		want string
	}{
		"both run":           {ready, ready, ""},
		"one starts":         {ready, JavaReport{State: JavaStarting}, ""},
		"nobody uses Java":   {JavaReport{State: JavaAbsent}, JavaReport{}, ""},
		"one has no plug-in": {ready, JavaReport{State: JavaAbsent}, "warning java_worker_failed b; "},
		"one has failed":     {ready, JavaReport{State: JavaFailed}, "problem java_worker_failed b; "},
		"one has crashed":    {ready, JavaReport{State: JavaStarting, Crash: "no heap"}, "problem java_worker_failed b; "},
		"one runs again":     {ready, JavaReport{State: JavaReady, Crash: "no heap"}, "warning java_worker_failed b; "},
		"a jar has changed":  {ready, JavaReport{State: JavaReady, Warning: "a jar has changed"}, "problem java_worker_failed b; "},
		"the sums differ":    {ready, JavaReport{State: JavaReady, Plugins: []JavaPlugin{{Name: "p", Sum: "2"}}}, "warning java_plugins_differ p; "},
	} {
		s := Snapshot{Java: Java{Reports: map[string]JavaReport{"a": c.a, "b": c.b, "departed": {State: JavaFailed}}}}
		got := ""
		for _, cause := range s.JavaCauses([]string{"a", "b"}) {
			got += fmt.Sprintf("%s %s %s; ", cause.Severity, cause.Kind, cause.Subject)
		}
		assert.Equal(t, name, got, c.want)
	}
}
