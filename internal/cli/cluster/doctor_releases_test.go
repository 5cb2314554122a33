// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/release"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestDoctorNamesTheUpgradeStepsOfEachRelease(t *testing.T) {
	t.Parallel()
	for minor := 1; minor < release.Minor(); minor++ {
		got := upgradePageFindings(brokerReleases{1: release.Minor(), 2: minor, 3: minor, 4: unknownRelease})
		want := fmt.Sprintf("release 0.%d runs on broker 2, 3,", minor)
		if len(got) != 1 || got[0].State != stateWarning || !strings.HasPrefix(got[0].Found, want) {
			t.Fatalf("got %v, want one warning that begins with %q", got, want)
		}

		named := regexp.MustCompile(`(docs/\S+\.md).*"(.*)"`).FindStringSubmatch(got[0].Do)
		page := assert.Must(os.ReadFile(filepath.Join("../../..", named[1])))
		if !strings.Contains(string(page), "\n## "+named[2]+"\n") {
			t.Errorf("%s has no section %q", named[1], named[2])
		}
	}
}

func TestReleaseOfABroker(t *testing.T) {
	t.Parallel()
	reporting := func(version string) diagnose.Broker {
		return diagnose.Broker{Node: activity.Node{Now: time.Now(), Release: version}}
	}
	for name, c := range map[string]struct {
		report diagnose.Broker
		want   int
	}{
		"a broker that is silent": {want: unknownRelease},
		"a report of 0.8":         {report: reporting("0.8.0"), want: 8},
		"a report of 0.10":        {report: reporting("0.10.1"), want: 10},
		"another version":         {report: reporting("dev"), want: release.Minor()},
	} {
		assert.Equal(t, name, releaseOf(c.report), c.want)
	}
}
