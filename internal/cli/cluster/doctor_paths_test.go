// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"strings"
	"testing"

	"gregor/internal/diagnose/activity"
)

func TestExposedPaths(t *testing.T) {
	got := exposedPaths("# TYPE gregor_path_exposed gauge\ngregor_path_exposed{path=\"/srv/my \\\"store\\\"\"} 1\nother{path=\"/a\"} 1\n")
	if len(got) != 1 || got[0].State != stateWarning || !strings.HasSuffix(got[0].Found, `/srv/my "store".`) {
		t.Errorf("the findings are %+v, want one warning about the store", got)
	}
}

func TestPermissionsOfAllBrokers(t *testing.T) {
	closed, old := activity.Permissions{Secured: true}, activity.Permissions{Unknown: "old"}
	open := activity.Permissions{Secured: true, Open: []string{"/keys"}}
	type answers = map[int32]activity.Permissions
	for name, c := range map[string]struct {
		answers  answers
		loggedIn bool
		want     string
	}{
		"no security":       {answers{1: {}, 2: old}, false, ""},
		"all are closed":    {answers{1: closed, 2: closed}, false, "ok no store or key file of brokers 1, 2 is open to all users"},
		"one is open":       {answers{1: closed, 2: open}, true, "warning Files of broker 2 are open to all users. Every user of its machine can read the records or credentials in /keys."},
		"one does not tell": {answers{1: closed, 2: old}, false, "warning unknown: broker 2: old"},
		"none tells":        {answers{1: old, 2: old}, true, "warning unknown: brokers 1, 2: old"},
	} {
		var got []string
		for _, f := range permissionFindings(c.answers, c.loggedIn) {
			got = append(got, f.State+" "+f.Found)
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: the findings are %q, want %q", name, got, c.want)
		}
	}
}
