// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"regexp"
	"testing"

	"gregor/internal/service/connect/store"
)

func TestJavaFindings(t *testing.T) {
	plugins := []store.JavaPlugin{{Name: "p", Sum: "1"}}
	for want, report := range map[string]store.JavaReport{
		`of b ok runs on Java 21[^{]*$`:                {State: store.JavaReady, Java: "21", Plugins: plugins},
		`plug-in p warning .* differs between a and b`: {State: store.JavaReady, Plugins: []store.JavaPlugin{{Name: "p", Sum: "2"}}},
		`of b problem .*: a jar has changed`:           {State: store.JavaReady, Warning: "a jar has changed"},
		`of b warning .* runs again.*no heap`:          {State: store.JavaReady, Crash: "no heap"},
		`of b problem .*: no heap`:                     {State: store.JavaStarting, Crash: "no heap"},
		`of b warning unknown: it is starting`:         {State: store.JavaStarting, Problem: "it is starting"},
		`of b problem .*: no Java`:                     {State: store.JavaFailed, Problem: "no Java"},
		`of b warning .*gregor connect install`:        {State: store.JavaAbsent},
		`of b warning unknown: .*reported nothing`:     {},
	} {
		reports := map[string]store.JavaReport{"a": {State: store.JavaReady, Plugins: plugins}, "b": report, "gone": {}}
		got := fmt.Sprint(javaFindings(store.Snapshot{Java: store.Java{Reports: reports}}, []string{"a", "b"}))
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s\ndoes not match %s", got, want)
		}
	}
}
